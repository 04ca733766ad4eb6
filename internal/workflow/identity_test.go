package workflow

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

func TestIdentityFromAnEarlierCase(t *testing.T) {
	for name, c := range map[string]struct {
		revision int64
		vault    error
		want     string
	}{
		"it found a replacement":    {90, nil, "expected"},
		"it found a cluster in use": {cluster.YoungClusterLimit, nil, "found"},
		"the vault is down":         {90, errors.New("no route"), "expected"},
	} {
		s := stories.Serving()
		s.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "expected", Case: "older"})
		for _, n := range []string{"m1", "m2", "m3"} {
			s.Member(n).Live.Value.KubeSystemUID, s.Member(n).Live.Value.Revision = cluster.Is("found"), c.revision
		}
		w := &Workflow{Cases: t.TempDir()}
		caseDir, err := casefile.Create(w.Cases, casefile.NewName(s.Facts.At, "prod", "0000"))
		if err == nil {
			err = caseDir.Write(casefile.FactsFile, s.Facts)
		}
		if err != nil {
			t.Fatal(err)
		}
		cfg := s.Facts.Config
		cfg.Vault = &cluster.Vault{}
		got := (&listedVault{w: w, cfg: cfg, err: c.vault}).identity().Value
		if got.KubeSystemUID != c.want || got.Partial != (c.vault != nil) {
			t.Errorf("%s: got %+v, want the UID %q", name, got, c.want)
		}
	}
}

// Salvor has rebuilt a cluster under a new etcd cluster ID, and it now runs under the old ID again.
func TestPredecessorAfterARebuild(t *testing.T) {
	const old, rebuilt, bump = cluster.ID(0xa), cluster.ID(0xb), 1_000_000_000
	entry := func(id cluster.ID, revision int64) (e catalog.Entry) {
		e.Manifest.ID, e.Manifest.Cluster.ID, e.Manifest.Revision = id.String(), id.String(), revision
		return e
	}
	listing, err := new(backup.Vault).ListLog(t.Context(), vault.Catalogue{Entries: []catalog.Entry{entry(rebuilt, bump+130), entry(old, 80)}}, "prod")
	if err != nil {
		t.Fatal(err)
	}
	facts := cluster.Facts{Identity: cluster.Is(cluster.Identity{Backup: rebuilt.String()}), Hosts: []cluster.HostFacts{{BuiltClusters: []cluster.ID{rebuilt}}}}
	for name, c := range map[string]struct {
		revision int64
		want     cluster.ID
	}{
		"the rebuild was rolled back":           {90, old},
		"a later snapshot was restored by hand": {bump + 100, rebuilt},
	} {
		if got := backedUpClusterID(listing, facts, old, c.revision); got != c.want.String() {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
