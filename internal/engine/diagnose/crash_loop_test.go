package diagnose_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// withBlankMember returns a cluster in which m3 is stopped and has only a blank db.
func withBlankMember() *stories.World {
	w := stories.Serving().Dead("m3")
	m := w.Member("m3")
	m.Disk = cluster.Is(cluster.DataDir{
		Path:   m.Disk.Value.Path,
		State:  cluster.DirData,
		DB:     cluster.Is(cluster.DB{Revision: 1}),
		Damage: []cluster.Damage{{Kind: cluster.DamageWALMissing}, {Kind: cluster.DamageDB}},
	})
	return w
}

// On an emptied data dir, etcd creates a blank db and exits with "already bootstrapped". Its
// supervisor keeps starting it, so an observation may or may not find a process.
func TestEmptyMemberIsLostThroughoutItsCrashLoop(t *testing.T) {
	w := withBlankMember()
	exited := diagnose.Diagnose(w.Facts)
	w.Member("m3").Process.Value.Running = true
	for _, reason := range []cluster.Reason{cluster.ReasonRefused, cluster.ReasonSilent, cluster.ReasonRejected} {
		w.Member("m3").Live.Reason = reason
		starting := diagnose.Diagnose(w.Facts)
		if got := starting.Members[2].State; got != cluster.StateLost || starting.Next != "salvor recover" {
			t.Errorf("%s: m3 is %s and next is %q, want it lost and `salvor recover`", reason, got, starting.Next)
		}
		if starting.Fingerprint() != exited.Fingerprint() {
			t.Errorf("%s: a restart makes the plan stale: findings are %v, want %v", reason, codesOf(starting), codesOf(exited))
		}
	}
}

// A member that has just joined may have written its WAL since its data dir was read.
func TestBlankMemberThatCannotBeQueriedIsUnknown(t *testing.T) {
	for name, preventQuery := range map[string]func(*stories.World){
		"no client certificate": func(w *stories.World) { w.Facts.Hosts[2].ClientProblem = "no such file" },
		"login required":        func(w *stories.World) { w.Member("m3").Live.Reason = cluster.ReasonLogin },
	} {
		w := withBlankMember()
		preventQuery(w)
		for running, want := range map[bool]cluster.State{true: cluster.StateUnknown, false: cluster.StateLost} {
			w.Member("m3").Process.Value.Running = running
			if got := diagnose.Diagnose(w.Facts).Members[2].State; got != want {
				t.Errorf("%s, running %t: m3 is %s, want %s", name, running, got, want)
			}
		}
	}
}
