package plan

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// hashed returns a serving cluster with these hashes at one revision. 0 means that a hash is unknown.
func hashed(hashes ...uint32) *stories.World {
	w := stories.Serving()
	for i, name := range []string{"m1", "m2", "m3"} {
		if hashes[i] > 0 {
			w.Member(name).Live.Value.HashKV = cluster.Is(cluster.HashKV{Revision: 90, Hash: hashes[i]})
		}
	}
	return w
}

func TestAnOutvotedMemberIsReplacedThroughAnother(t *testing.T) {
	w := hashed(1, 2, 2)
	d := diagnose.Diagnose(w.Facts)
	if _, err := Build(w.Facts, d, Choices{Case: "c", Token: "t"}); !errors.Is(err, ErrRefused) {
		t.Errorf("without a source: got %v, want ErrRefused", err)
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
		t.Errorf("got %+v, %+v, loss %+v; want a snapshot of m2, and m1 removed through m2 with a loss", saved, removed, p.Loss)
	}
	if other := diagnose.Diagnose(hashed(2, 1, 2).Facts); other.Fingerprint() == d.Fingerprint() {
		t.Error("the plan would stay valid although another member differs")
	}
}

func TestOutvotingRequiresAgreeingQuorum(t *testing.T) {
	alarm := hashed(1, 2, 2)
	alarm.Member("m2").Live.Value.Alarms = cluster.Is([]cluster.Alarm{{MemberID: '1', Type: "CORRUPT"}})
	for name, w := range map[string]*stories.World{"all differ": hashed(1, 2, 3), "one is unread": hashed(1, 2, 0), "writes are rejected": alarm} {
		if _, err := Build(w.Facts, diagnose.Diagnose(w.Facts), Choices{Case: "c", Token: "t", Source: "quorum"}); !errors.Is(err, ErrRefused) {
			t.Errorf("%s: got %v, want ErrRefused", name, err)
		}
	}
}

// Either of the two could be the leader, and send its incomplete data to the other's replacement.
func TestMembersWithoutKubeSystemDoNotCountTowardQuorum(t *testing.T) {
	w := hashed(1, 2, 1)
	for name, uid := range map[string]string{"m1": "", "m2": "original", "m3": ""} {
		w.Member(name).Live.Value.KubeSystemUID = cluster.Is(uid)
	}
	if _, err := Build(w.Facts, diagnose.Diagnose(w.Facts), Choices{Case: "c", Token: "t", Source: "quorum"}); !errors.Is(err, ErrRefused) {
		t.Errorf("got %v, want a refusal", err)
	}
}
