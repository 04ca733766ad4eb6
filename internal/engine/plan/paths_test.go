package plan

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// fixedWAL gives all members the same WAL dir, which is a mount point on one member's host.
func fixedWAL(w *stories.World, member string) *stories.World {
	for i := range w.Facts.Config.Members {
		w.Facts.Config.Members[i].WALDir = "/wal"
	}
	w.Member(member).Disk.Value.WALFixed = true
	return w
}

func TestUnrenamableDirectoryStaysInPlace(t *testing.T) {
	w := fixedWAL(stories.Serving().NoQuorum("m1").Gone("m2", "m3"), "m1")
	w.Member("m1").Disk.Value.MountPoint, w.Member("m2").Disk.Value.Link = true, "/disk"
	p, err := planOf(w)
	for id, want := range map[StepID]action.Action{
		"set-aside@m1":        action.SetAside{From: "/d/m1/member", To: "/d/m1/member.salvor-c"},
		"set-aside@m2":        action.SetAside{From: "/d/m2/member", To: "/d/m2/member.salvor-c"},
		"set-aside@m3":        action.SetAside{From: "/d/m3", To: "/d/m3.salvor-c"},
		"set-aside@m1-wal":    action.SetAside{From: "/wal", To: "/wal/wal.salvor-c", LogFiles: true},
		"put-in-place@m1-wal": action.PutInPlace{From: "/wal/wal.salvor-c.new", To: "/wal", LogFiles: true},
		"set-aside@m2-wal":    action.SetAside{From: "/wal", To: "/wal.salvor-c"},
	} {
		if s, _ := p.Step(id); s.Action != want {
			t.Errorf("%s is %+v (%v), want %+v", id, s.Action, err, want)
		}
	}
	if got := p.Hosts(); !slices.Equal(got, []string{"hm1", "hm2", "hm3"}) {
		t.Errorf("got hosts %q, want hm1, hm2 and hm3", got)
	}
	for _, x := range []struct {
		step                    StepID
		effect                  Effect
		started, back, lossless bool
	}{
		{"set-aside@m1-wal", EffectApplied, true, true, true},
		{"set-aside@m1-wal", EffectEmpty, false, false, true},
		{"set-aside@m1", EffectEmpty, false, true, true},
		{"set-aside@m1", EffectNothingThere, false, false, true},
		{"put-in-place@m1", EffectApplied, true, false, false},
	} {
		r, err := Rollback(p, w.Facts, map[StepID]Effect{x.step: x.effect}, Choices{Case: "undo"})
		if got := stepsOf(r); err != nil || strings.Contains(got, "start-member@m1") != x.started || strings.Contains(got, "put-in-place") != x.back || r.Loss.None() != x.lossless {
			t.Errorf("%+v: got steps %s, loss %+v, error %v", x, got, r.Loss, err)
		}
	}
}

// A directory with the same path on another member's host does not block the join.
func TestOnlyOwnDirectoriesBlockAJoin(t *testing.T) {
	for member, refused := range map[string]bool{"m1": false, "m3": true} {
		if _, err := planOf(fixedWAL(stories.Serving().Gone("m3"), member)); errors.Is(err, ErrRefused) != refused {
			t.Errorf("the WAL dir of %s is a mount point: got %v, want a refusal: %t", member, err, refused)
		}
		w := stories.Serving().Gone("m3")
		p, err := planOf(w)
		if err != nil {
			t.Fatal(err)
		}
		w.Member(member).Disk.Value.State = cluster.DirForeign
		if err := p.checkMovedDirs(w.Facts); (err != nil) != refused {
			t.Errorf("the data dir of %s holds other files: got %v, want a refusal: %t", member, err, refused)
		}
		if err := p.checkWritable(diagnose.Diagnosis{Findings: []rules.Finding{{Code: rules.DiskFull, Subject: member}}}); (err != nil) != refused {
			t.Errorf("the disk of %s is full: got %v, want a refusal: %t", member, err, refused)
		}
	}
}

func TestJoinBlockersDoNotBlockAPlainStart(t *testing.T) {
	for _, start := range []cluster.NextStart{{MissingFiles: []string{"/unit"}}, {Refuses: "a script starts it"}} {
		w := stories.Serving()
		w.Member("m1").Start = cluster.Is(start)
		for _, clients := range [][]string{nil, {"https://m2:2379"}} {
			p := Plan{Steps: []Step{{Action: action.StartMember{Member: "m1", Clients: clients}}}}
			if err := p.checkStartup(w.Facts); (err != nil) != (clients != nil) {
				t.Errorf("%+v, joining %v: got %v, want a refusal only for a join", start, clients, err)
			}
		}
	}
}

func TestOnlySourcePathMustBeUTF8(t *testing.T) {
	for i, refused := range []bool{false, true} {
		w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(60).Snapshot(70)
		s := &w.Facts.Hosts[0].Snapshots[i]
		s.Path, s.PathBytes = "/b/\ufffd.db", []byte("/b/\xe9.db")
		if _, err := planOf(w); errors.Is(err, ErrRefused) != refused {
			t.Errorf("invalid path for revision %d: got %v, want a refusal: %t", s.DB.Value.Revision, err, refused)
		}
	}
}

func TestSalvageReadsCopiedDataDir(t *testing.T) {
	w := stories.Serving()
	w.Facts.Hosts[0].Copies = []cluster.CopyFacts{{Path: "/old", Disk: cluster.Is(cluster.DataDir{DB: cluster.Is(cluster.DB{Size: 7})})}}
	b := rebuilder{builderOf(w).builder}
	b.plan.Source = selection.Candidate{Kind: selection.FromCopy, Host: "hm1", Path: "/old"}
	s, _ := b.plan.Step(b.salvage(nil))
	if a, _ := s.Action.(action.Salvage); a.DB != "/old/member/snap/db" || b.sourceBytes() != 7 {
		t.Errorf("got %+v with %d bytes, want the copy's db with 7", a, b.sourceBytes())
	}
}

func TestWALInsideTheDataDir(t *testing.T) {
	w := stories.Serving().NoQuorum("m1").Gone("m2", "m3")
	for i, m := range w.Facts.Config.Members {
		w.Facts.Config.Members[i].WALDir = m.DataDir + "/wal"
	}
	w.Member("m1").Disk.Value.WALFixed, w.Member("m2").Disk.Value.MountPoint = true, true
	p, err := planOf(w)
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[StepID]action.Action{
		"set-aside@m1":     action.SetAside{From: "/d/m1/member", To: "/d/m1/member.salvor-c"},
		"set-aside@m2-wal": action.SetAside{From: "/d/m2/wal", To: "/d/m2/wal.salvor-c"},
		"set-aside@m3":     action.SetAside{From: "/d/m3", To: "/d/m3.salvor-c"},
		"set-aside@m3-wal": nil,
	} {
		if s, _ := p.Step(id); s.Action != want {
			t.Errorf("%s is %+v, want %+v", id, s.Action, want)
		}
	}
	if s, _ := p.Step("build-member@m3"); s.Action.(action.BuildMember).WALDir != "/d/m3.salvor-c.new/wal" {
		t.Errorf("got %+v, want the WAL inside the new data dir", s.Action)
	}
}
