package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/diagnose/stories"
)

// On an emptied data dir, etcd creates a blank db and exits with "already bootstrapped". Its
// supervisor keeps starting it, so an observation may or may not find a process.
func TestEmptyMemberIsLostThroughoutItsCrashLoop(t *testing.T) {
	w := stories.Serving().Dead("m3")
	m := w.M("m3")
	m.Disk = cluster.Is(cluster.DataDir{
		Path:   m.Disk.Value.Path,
		State:  cluster.DirData,
		DB:     cluster.Is(cluster.DB{Revision: 1}),
		Damage: []cluster.Damage{{Kind: cluster.DamageWALMissing}, {Kind: cluster.DamageDB}},
	})
	exited := diagnose.Diagnose(w.Facts)
	m.Process.Value.Running = true
	starting := diagnose.Diagnose(w.Facts)

	if got := starting.Members[2].State; got != diagnose.StateLost || starting.Next != "salvor recover" {
		t.Errorf("m3 is %s and next is %q, want it lost and `salvor recover`", got, starting.Next)
	}
	if starting.Fingerprint() != exited.Fingerprint() {
		t.Errorf("a restart makes the plan stale: findings are %v, want %v", codesOf(starting), codesOf(exited))
	}
}
