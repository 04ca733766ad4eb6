package snapshots_test

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// TestIntegrationBackupPathThatIsNotUTF8 checks that such a backup is not skipped in favor of an older one, and that
// the command in the refusal renames it to a path that a plan can use.
func TestIntegrationBackupPathThatIsNotUTF8(t *testing.T) {
	t.Parallel()
	s := newSnapshotSource(t)
	s.save("b/older.db", time.Hour)
	s.save("b/\xb1\xb8\xb7\xdd/l'\xe9t\xe9 100%.db", time.Minute)
	s.addLocation("b")
	s.stop()
	data := s.cfg.Members[0].DataDir
	if err := os.Rename(data, data+".\xe9t\xe9"); err != nil {
		t.Fatal(err)
	}
	kinds := map[selection.CandidateKind]bool{}
	for range 2 {
		_, err := s.plan()
		if !errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), "`mv ") {
			t.Fatalf("got %v, want a refusal with a command", err)
		}
		if out, err := exec.Command("/bin/sh", "-c", strings.Split(err.Error(), "`")[1]).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		p, err := s.plan()
		if err != nil || p.Source.Revision.Value != 3 {
			t.Fatalf("after the renaming: %+v, %v", p.Source, err)
		}
		kinds[p.Source.Kind] = true
		if err := os.Rename(p.Source.Path, t.TempDir()+"/used"); err != nil {
			t.Fatal(err)
		}
	}
	if !kinds[selection.FromSnapshot] || !kinds[selection.FromCopy] {
		t.Errorf("the sources were %v, want the snapshot and the data dir", kinds)
	}
}

// plan builds a plan from facts that went through JSON, as they do between hosts.
func (s *snapshotSource) plan() (plan.Plan, error) {
	s.t.Helper()
	h, _ := s.facts(time.Minute)
	b, err := json.Marshal(cluster.Facts{Format: cluster.FactsFormat, At: time.Now(), Config: s.cfg, Hosts: []cluster.HostFacts{h}})
	var f cluster.Facts
	if err = errors.Join(err, json.Unmarshal(b, &f)); err != nil {
		s.t.Fatal(err)
	}
	return plan.Build(f, diagnose.Diagnose(f), plan.Choices{Case: "case", Token: "token"})
}
