package failures

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// A data dir behind a dangling symbolic link does not count as lost until the operator creates the
// link's target.
func TestIntegrationDanglingDataDirLinks(t *testing.T) {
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
	if d, err := build(); !hasFinding(d, rules.DataDirUnmounted) || !errors.Is(err, plan.ErrRefused) {
		t.Errorf("dangling links: %s, %v: %v", d.Scenario, codesOf(d), err)
	}
	for _, n := range []string{"m1", "m2"} {
		l.must(os.MkdirAll(filepath.Join(l.dir, "disks", n), 0o700))
	}
	if d, err := build(); d.Scenario != diagnose.MajorityLost || err != nil {
		t.Errorf("links to empty directories: %s, %v: %v", d.Scenario, codesOf(d), err)
	}
}

// A WAL on an unmounted disk does not count as lost, and no plan is made without it.
func TestIntegrationDanglingWALLinks(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m3", 3)
	l.kill("m1", "m2", "m3")
	disks, away := filepath.Join(l.dir, "disks"), filepath.Join(l.dir, "away")
	l.must(os.Mkdir(away, 0o700))
	for _, n := range []string{"m1", "m2"} {
		l.must(os.Rename(l.member(n).WAL(), filepath.Join(away, n)))
		l.must(os.Symlink(filepath.Join(disks, n), l.member(n).WAL()))
	}
	f := l.facts()
	d := diagnose.Diagnose(f)
	if _, err := plan.Build(f, d, plan.Choices{Case: "case", Token: "token"}); !hasFinding(d, rules.DataDirUnmounted) || !errors.Is(err, plan.ErrRefused) {
		t.Errorf("%s, %v: %v", d.Scenario, codesOf(d), err)
	}
	for _, x := range d.Findings {
		want := map[rules.Code]string{rules.DataDirUnmounted: "That is why the WAL dir " + l.dir, rules.WALMissing: "whose disk is probably not mounted"}[x.Code]
		if !strings.Contains(x.Text.String(), want) || x.Code == rules.WALMissing && len(x.CausedBy) == 0 {
			t.Errorf("want %q, and the mount as the cause: %s, caused by %v", want, x.Text, x.CausedBy)
		}
	}
	l.must(os.Rename(away, disks))
	if d := diagnose.Diagnose(l.facts()); d.Scenario != diagnose.Stopped {
		t.Errorf("with the disks back: %s, %v", d.Scenario, codesOf(d))
	}
}
