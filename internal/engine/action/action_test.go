package action

import (
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

func TestDecodeErrors(t *testing.T) {
	for kind, want := range map[Kind]string{"of-tomorrow": "does not support action", KindDiscard: "decode action discard"} {
		if a, err := Decode(kind, []byte(`{"path":1}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %+v, %v; want %q", kind, a, err, want)
		}
	}
}

// Every action has a description, and a different one where its fields change what it does.
func TestEveryActionHasAMessage(t *testing.T) {
	seen := map[string]Action{}
	for _, a := range append(Each(), AwaitAPI{Canary: "case"}, AwaitQuarantine{Lifted: true}, Cordon{Lift: true}, CorrectStartup{Original: "case"}, CorrectStartup{Reset: true},
		HaltPods{Wave: "stateful"}, HaltPods{Wave: "system"}, RestartKubelet{OnlyIfPodsStuck: true}, Salvage{DB: "db", WALDir: "wal"}, Salvage{WALDir: "wal"}, Salvage{Scattered: true},
		SetAside{LogFiles: true}, StopMember{Enabled: true}, SwitchOff{Reboot: true}, SwitchServer{On: true}) {
		text := a.Text()
		if other, ok := seen[text.Key]; ok {
			t.Errorf("%T%+[1]v and %T%+[2]v both say %s", a, other, text.Key)
		}
		if seen[text.Key] = a; strings.HasPrefix(text.In(i18n.English), text.Key) {
			t.Errorf("the catalog lacks %s", text.Key)
		}
	}
}

func TestAllowedForPeers(t *testing.T) {
	waits := []Kind{KindAwaitQuorum, KindCanary, KindAwaitAPI, KindAwaitNodes, KindAwaitBalancer, KindSaveSnapshot}
	joins := []Kind{KindRemoveMember, KindAddLearner, KindPromoteLearner, KindResetRegistration}
	for repair, own := range map[cluster.Repair][]Kind{cluster.ReplaceMember: append(joins, KindCheckToken), cluster.JoinMachine: joins,
		cluster.FollowPool: {KindSwitchServer}, cluster.ClearSpace: {KindCompact, KindDefragment, KindDisarmAlarm}} {
		for _, a := range Each() {
			if got, want := AllowedForPeers(a, []cluster.Repair{repair}), slices.Contains(slices.Concat(waits, own), a.Kind()); got != want {
				t.Errorf("%s where %s is approved: got %v, want %v", a.Kind(), repair, got, want)
			}
			if AllowedForPeers(a, nil) {
				t.Errorf("%s is allowed although no repair is approved", a.Kind())
			}
		}
	}
}
