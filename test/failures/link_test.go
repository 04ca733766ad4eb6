package failures

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/plan"
)

// TestLinksToNothing: data dirs behind links that lead nowhere are not lost, until somebody
// says so by making the folders.
func TestLinksToNothing(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m3", 3)
	l.kill("m1", "m2", "m3")
	build := func() (diagnose.Diagnosis, error) {
		f := l.facts()
		d := diagnose.Diagnose(f)
		_, err := plan.Build(f, d, plan.Choices{Case: "case", Token: "token"})
		return d, err
	}
	for _, n := range []string{"m1", "m2"} {
		l.must(os.RemoveAll(l.member(n).DataDir))
		l.must(os.Symlink(filepath.Join("disks", n), l.member(n).DataDir))
	}
	if d, err := build(); !found(d, diagnose.DataDirUnmounted) || !errors.Is(err, plan.ErrRefused) {
		t.Errorf("links to nothing: %s, %v: %v", d.Scenario, codesOf(d), err)
	}
	for _, n := range []string{"m1", "m2"} {
		l.must(os.MkdirAll(filepath.Join(l.dir, "disks", n), 0o700))
	}
	if d, err := build(); d.Scenario != diagnose.MajorityLost || err != nil {
		t.Errorf("links to empty folders: %s, %v: %v", d.Scenario, codesOf(d), err)
	}
}
