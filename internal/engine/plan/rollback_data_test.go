package plan

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

func undoerOf(seen, now cluster.Facts, done Progress) undoer {
	return undoer{&builder{inputs: inputs{facts: seen, choices: Choices{Current: Current{Facts: now, Progress: done}}}}}
}

func TestRollbackLossCountsWritesSinceTheRecovery(t *testing.T) {
	const uncounted = "if there were any"
	seen, moved := factsWith(diskAt(oldCluster, 100)), map[StepID]Effect{asideOne.ID: EffectApplied}
	written := factsWith(diskAt(builtCluster, 201))
	for name, c := range map[string]struct {
		seen, now     cluster.Facts
		effects       map[StepID]Effect
		builtRevision int64
		want          string // empty if nothing is lost
	}{
		"one write on disk":      {seen, written, moved, 200, "at least 1 revision,"},
		"more writes in memory":  {seen, factsWith(liveAt(diskAt(builtCluster, 201), builtCluster, 203)), moved, 200, "at least 3 revisions"},
		"no write":               {seen, factsWith(diskAt(builtCluster, 200)), moved, 200, uncounted},
		"unknown first revision": {seen, written, moved, 0, uncounted},
		"unreadable":             {seen, factsWith(unreadDisk), moved, 200, uncounted},
		"empty":                  {seen, factsWith(emptyDisk), moved, 200, ""},
		"not observed":           {seen, cluster.Facts{}, moved, 200, ""},
		"not moved":              {seen, written, nil, 200, ""},
		"unreachable":            {cluster.Facts{}, written, moved, 200, ""},
	} {
		loss, err := undoerOf(c.seen, c.now, Progress{Built: builtCluster, BuiltRevision: c.builtRevision}).rollbackLoss(rebuildOfOne(), c.effects)
		if err != nil || loss.None() != (c.want == "") || !strings.Contains(loss.Revisions.Why, c.want) {
			t.Errorf("%s: got %+v, %v; want %q", name, loss.Revisions, err, c.want)
		}
	}
	if _, err := undoerOf(seen, factsWith(diskAt(otherCluster, 2)), Progress{}).rollbackLoss(rebuildOfOne(), moved); !errors.Is(err, ErrIrreversible) {
		t.Errorf("data of another cluster: got %v, want %v", err, ErrIrreversible)
	}
}

func TestRollbackLeavesAMemberWithUnchangedFilesRunning(t *testing.T) {
	up := cluster.Is(cluster.ProcessFacts{Running: true})
	for name, c := range map[string]struct {
		process   cluster.Known[cluster.ProcessFacts]
		step      Step
		effect    Effect
		downgrade *Downgrade
		want      bool
	}{
		"only started":          {up, startOne, EffectApplied, nil, true},
		"not running":           {cluster.Is(cluster.ProcessFacts{}), startOne, EffectApplied, nil, false},
		"process unknown":       {cluster.Known[cluster.ProcessFacts]{Value: up.Value}, startOne, EffectApplied, nil, false},
		"data moved":            {up, asideOne, EffectApplied, nil, false},
		"data not yet moved":    {up, asideOne, EffectNone, nil, true},
		"moved on another host": {up, step("h2", "m2", action.SetAside{From: "/data"}), EffectApplied, nil, true},
		"setup written":         {up, step("h1", "m1", action.StartMember{InitialCluster: "m1=u"}), EffectApplied, nil, false},
		"server prepared":       {up, step("h1", "m1", action.PrepareServer{}), EffectApplied, nil, false},
		"addresses changed":     {up, step("h2", "m2", action.UpdateMember{}), EffectApplied, nil, false},
		"downgraded":            {up, startOne, EffectApplied, &Downgrade{}, false},
	} {
		b := undoerOf(cluster.Facts{}, factsWith(cluster.MemberFacts{Process: c.process}), Progress{})
		if got := b.keepsRunning(Plan{Steps: []Step{c.step}, Downgrade: c.downgrade}, memberOne, map[StepID]Effect{c.step.ID: c.effect}); got != c.want {
			t.Errorf("%s: keepsRunning = %t, want %t", name, got, c.want)
		}
	}
}

func TestRollbackWarnsOnlyIfItEndsAQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		now     cluster.MemberFacts
		running int
		want    bool
	}{
		"one of three": {servingAt(builtCluster, 200), 1, true},
		"two of three": {servingAt(builtCluster, 200), 2, false},
		"already down": {diskAt(builtCluster, 200), 1, false},
	} {
		b := undoerOf(cluster.Facts{}, factsWith(c.now), Progress{})
		b.plan.Config.Members = make([]cluster.Member, 3)
		if b.warnOfLostQuorum(c.running); len(b.plan.Warnings) > 0 != c.want {
			t.Errorf("%s: got %v, want a warning: %t", name, b.plan.Warnings, c.want)
		}
	}
}
