package plan

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// hashed is a serving cluster with these hashes at one revision; 0 was not read.
func hashed(hashes ...uint32) *stories.World {
	w := stories.Serving()
	for i, name := range []string{"m1", "m2", "m3"} {
		if hashes[i] > 0 {
			w.M(name).Live.Value.HashKV = cluster.Is(cluster.HashKV{Revision: 90, Hash: hashes[i]})
		}
	}
	return w
}

func TestAnOutvotedMemberIsReplacedThroughAnother(t *testing.T) {
	w := hashed(1, 2, 2)
	d := diagnose.Diagnose(w.Facts)
	if _, err := Build(w.Facts, d, Choices{Case: "c", Token: "t"}); !errors.Is(err, ErrRefused) {
		t.Errorf("nobody has said which data counts: %v", err)
	}
	p, err := Build(w.Facts, d, Choices{Case: "c", Token: "t", Source: "quorum"})
	if err != nil {
		t.Fatal(err)
	}
	var saved action.SaveSnapshot
	var removed action.RemoveMember
	for _, s := range p.Steps {
		switch a := s.Action.(type) {
		case action.SaveSnapshot:
			saved = a
		case action.RemoveMember:
			removed = a
		}
	}
	if saved.Member != "m2" || removed.Name != "m1" || removed.Through != "m2" || p.Loss.None() {
		t.Errorf("%+v, %+v, losing %+v", saved, removed, p.Loss)
	}
	if other := diagnose.Diagnose(hashed(2, 1, 2).Facts); other.Fingerprint() == d.Fingerprint() {
		t.Error("the plan would hold although another member differs")
	}
}

func TestNobodyIsOutvotedWithoutAQuorumThatAgrees(t *testing.T) {
	alarm := hashed(1, 2, 2)
	alarm.M("m2").Live.Value.Alarms = cluster.Is([]cluster.Alarm{{MemberID: '1', Type: "CORRUPT"}})
	for name, w := range map[string]*stories.World{"all differ": hashed(1, 2, 3), "one is unread": hashed(1, 2, 0), "no write is taken": alarm} {
		if _, err := Build(w.Facts, diagnose.Diagnose(w.Facts), Choices{Case: "c", Token: "t", Source: "quorum"}); !errors.Is(err, ErrRefused) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Either of the two could be the leader, and send its incomplete data to the other's replacement.
func TestMembersWithoutKubeSystemDoNotCountTowardQuorum(t *testing.T) {
	w := hashed(1, 2, 1)
	for name, uid := range map[string]string{"m1": "", "m2": "original", "m3": ""} {
		w.M(name).Live.Value.KubeSystemUID = cluster.Is(uid)
	}
	if _, err := Build(w.Facts, diagnose.Diagnose(w.Facts), Choices{Case: "c", Token: "t", Source: "quorum"}); !errors.Is(err, ErrRefused) {
		t.Errorf("got %v, want a refusal", err)
	}
}
