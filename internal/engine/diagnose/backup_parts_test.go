package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// The keys count in any snapshot location. A vault stores its own, and only keys that the cluster
// uses are required.
func TestBackupIncomplete(t *testing.T) {
	lacking := func() *stories.World {
		w := stories.HealthyControlPlane()
		w.Facts.Hosts[0].Node.Places[0].Parts = cluster.Is([]string{})
		return w
	}
	found := func(w *stories.World) bool {
		return has(diagnose.Diagnose(w.Facts).Findings, rules.BackupIncomplete)
	}
	if !found(lacking()) {
		t.Fatal("snapshots without keys: got no finding, want backup-incomplete")
	}
	w := lacking()
	w.Facts.Config.Vault = &cluster.Vault{}
	if found(w) {
		t.Error("with a vault: got backup-incomplete, want none")
	}
	w = lacking()
	w.Facts.Hosts[0].Node.Places[0].Parts = cluster.Known[[]string]{}
	if found(w) {
		t.Error("location not inspected: got backup-incomplete, want none")
	}
	w = lacking()
	w.Facts.Config.Snapshots = append(w.Facts.Config.Snapshots, cluster.SnapshotPlace{Host: "hm2", Path: "/keys"})
	w.Facts.Hosts[1].Node.Places = []cluster.BackupPlace{{Path: "/keys", Files: cluster.Is(4),
		Parts: cluster.Is([]string{cluster.PartCA, cluster.PartEtcdCA, cluster.PartAccounts, cluster.PartEncryption})}}
	if found(w) {
		t.Error("keys in another location: got backup-incomplete, want none")
	}
	w = lacking()
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Kube(n).Identity, w.Kube(n).Encrypt = nil, cluster.Known[cluster.EncryptionFacts]{}
	}
	if found(w) {
		t.Error("hosts without keys: got backup-incomplete, want none")
	}
	w = stories.HealthyControlPlane()
	w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b1", Created: w.Facts.At, OnlineTargets: []string{"disk"}, Missing: []string{"cp-1: sa.key"}}})
	if f, ok := find(diagnose.Diagnose(w.Facts), rules.BackupIncomplete); !ok || f.Subject != "vault:b1" {
		t.Errorf("manifest lists missing files: got %+v, want a finding for vault:b1", f)
	}
}
