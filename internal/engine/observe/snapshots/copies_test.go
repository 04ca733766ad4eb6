package snapshots_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationDataDirCopiesAreFound checks that, when no member has its data dir, a recovery uses the most
// advanced copy that an operator moved aside or kubeadm made, even if salvor.yaml lists no location.
func TestIntegrationDataDirCopiesAreFound(t *testing.T) {
	t.Parallel()
	s := newSnapshotSource(t)
	data := s.cfg.Members[0].DataDir
	s.save("x.db", time.Hour)
	early := filepath.Join(s.dir, "tmp", "kubeadm-backup-etcd-2026-12-17-10-00-00", "etcd")
	if err := os.MkdirAll(filepath.Dir(early), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(early, os.DirFS(data)); err != nil { // as kubeadm does, while etcd is running
		t.Fatal(err)
	}
	s.save("x.db", time.Hour)
	s.stop()
	look := func() cluster.Facts {
		h, _ := s.facts(20 * time.Second)
		return cluster.Facts{At: time.Now(), Config: s.cfg, Hosts: []cluster.HostFacts{h}}
	}
	if f := look(); len(f.Hosts[0].Copies) != 0 {
		t.Errorf("got copies %+v, want neither the member's own data dir nor an unlisted location", f.Hosts[0].Copies)
	}
	old := data + ".old-2026-12-18"
	if err := os.Rename(data, old); err != nil {
		t.Fatal(err)
	}
	s.addLocation("tmp")
	for _, want := range []string{old, early} {
		f := look()
		d := diagnose.Diagnose(f)
		c, ok := d.Chosen()
		if !ok || c.Kind != selection.FromCopy || c.Path != want || d.Level.Data != diagnose.D2 {
			t.Fatalf("chosen %+v (%s), want %s; copies %+v", c, d.Level, want, f.Hosts[0].Copies)
		}
		p, err := plan.Build(f, d, plan.Choices{Case: "case-1", Token: "token-1"})
		if err != nil {
			t.Fatal(err)
		}
		read := false
		for _, step := range p.Steps {
			a, is := step.Action.(action.Salvage)
			read = read || is && a.DB == filepath.Join(want, "member", "snap", "db") && a.WALDir == filepath.Join(want, "member", "wal")
		}
		if !read {
			t.Errorf("the plan does not read %s: %+v", want, p.Steps)
		}
		if err := os.RemoveAll(old); err != nil {
			t.Fatal(err)
		}
	}
	db := filepath.Join(early, "member", "snap", "db")
	if err := os.Truncate(db, 9000); err != nil {
		t.Fatal(err)
	}
	if c, ok := diagnose.Diagnose(look()).Chosen(); ok {
		t.Errorf("a broken copy is chosen: %+v", c)
	}
}

func TestIntegrationACopyIsDatedByItsData(t *testing.T) {
	t.Parallel()
	s := newSnapshotSource(t)
	renewed := time.Now().Add(-30 * 24 * time.Hour).Truncate(time.Second)
	lease := `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"kube-scheduler","namespace":"kube-system"},` +
		`"spec":{"holderIdentity":"h","renewTime":"` + renewed.UTC().Format("2006-01-02T15:04:05.000000Z") + `"}}`
	if _, err := s.client.Put(wait.Context(t), "/registry/leases/kube-system/kube-scheduler", lease); err != nil {
		t.Fatal(err)
	}
	s.save("x.db", time.Hour) // etcd commits its db for a snapshot
	s.stop()
	data := s.cfg.Members[0].DataDir
	if err := errors.Join(os.CopyFS(data+".bak", os.DirFS(data)), os.RemoveAll(data)); err != nil {
		t.Fatal(err)
	}

	h, _ := s.facts(wait.StallLimit)
	c, _ := diagnose.Diagnose(cluster.Facts{At: time.Now(), Config: s.cfg, Hosts: []cluster.HostFacts{h}}).Chosen()
	if c.Kind != selection.FromCopy || !c.At.Equal(renewed) || !c.Loss.Since.Equal(renewed) || c.Loss.SinceIsFileTime {
		t.Errorf("want the copy with data of %s, got %+v", renewed, c)
	}
}

// TestIntegrationRenamedMemberDirIsFound covers a data dir that is a mount point, where operators move the "member"
// directory instead.
func TestIntegrationRenamedMemberDirIsFound(t *testing.T) {
	t.Parallel()
	s := newSnapshotSource(t)
	s.save("x.db", time.Hour)
	s.stop()
	data := s.cfg.Members[0].DataDir
	at := filepath.Join(data, "member")
	for _, to := range []string{at + ".bak", data + ".old", filepath.Join(filepath.Dir(data), "member"), filepath.Join(data, "before", "m")} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.Rename(at, to)); err != nil {
			t.Fatal(err)
		}
		at = to
		p, err := s.plan()
		if err != nil || !slices.ContainsFunc(p.Steps, func(step plan.Step) bool {
			a, is := step.Action.(action.Salvage)
			return is && a.DB == filepath.Join(to, "snap", "db") && a.WALDir == filepath.Join(to, "wal")
		}) {
			t.Errorf("the plan does not read %s: %+v, %v", to, p.Source, err)
		}
	}
}
