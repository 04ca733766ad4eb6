package plan

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

func asRewind(p *Plan) { p.Warnings = []i18n.Text{i18n.New(rewinds, "rewind")} }

func TestAttemptRecordsAPendingRewind(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Plan)
		begun  Step
		want   string
	}{
		"pending":              {func(*Plan) {}, asideOne, "source"},
		"no rewind":            {func(p *Plan) { p.Warnings = nil }, asideOne, ""},
		"from a member":        {func(p *Plan) { p.Source.Kind = selection.FromSurvivor }, asideOne, ""},
		"a downgrade":          {func(p *Plan) { p.Downgrade = &Downgrade{} }, asideOne, ""},
		"a member has started": {func(*Plan) {}, startOne, ""},
	} {
		p := rebuildOfOne()
		asRewind(&p)
		c.change(&p)
		if got := p.Attempts(Progress{Begun: stepSet(c.begun)})[0].Rewind; got != c.want {
			t.Errorf("%s: Rewind = %q, want %q", name, got, c.want)
		}
	}
}

func TestAttemptIsReplacedIfItsDataGoesOn(t *testing.T) {
	const member, backup = selection.FromSurvivor, selection.FromSnapshot
	for name, c := range map[string]struct {
		attempt Attempt
		source  selection.CandidateKind // at revision 100
		cluster cluster.ID
		want    bool
	}{
		"its members go on":            {Attempt{Built: builtCluster}, member, builtCluster, true},
		"a backup replaces them":       {Attempt{Built: builtCluster}, backup, builtCluster, false},
		"other members go on":          {Attempt{Built: builtCluster}, member, oldCluster, false},
		"built nothing":                {Attempt{}, member, 0, false},
		"source at its first revision": {Attempt{BuiltRevision: 100}, backup, 0, true},
		"source before it":             {Attempt{BuiltRevision: 101}, backup, 0, false},
		"rolled back data goes on":     {Attempt{Rollback: true, BuiltRevision: 100}, backup, 0, false},
		"rolled back data stays aside": {Attempt{Rollback: true, BuiltRevision: 101}, backup, 0, true},
		"rollback, replaced earlier":   {Attempt{Rollback: true, BuiltRevision: 100, Replaced: true}, backup, 0, true},
	} {
		b := builder{plan: rebuildOfOne()}
		b.plan.Source.Kind, b.diag.ClusterID.Value, b.choices.Attempts = c.source, c.cluster, []Attempt{c.attempt}
		if got := b.earlierAttempts(); len(got) != 1 || got[0].Replaced != c.want {
			t.Errorf("%s: got %+v, want one attempt with Replaced = %t", name, got, c.want)
		}
	}
	var b builder
	b.choices.Rollback, b.choices.Attempts = Attempt{Case: "rollback"}, []Attempt{{Case: "later"}}
	if got := b.earlierAttempts(); len(got) != 2 || got[0].Case != "rollback" {
		t.Errorf("got %+v, want the rollback first", got)
	}
}

func TestStartsQuorum(t *testing.T) {
	for starts, want := range []bool{false, false, true, true} {
		p := Plan{Config: cluster.Config{Members: make([]cluster.Member, 3)}, Steps: append(slices.Repeat([]Step{startOne}, starts), asideOne)}
		if got := p.StartsQuorum(); got != want {
			t.Errorf("%d of 3 members: StartsQuorum = %t, want %t", starts, got, want)
		}
	}
}

func TestOnlyLossesThatHaveHappenedAreCarried(t *testing.T) {
	p := Plan{Earlier: []Attempt{{Case: "abandoned"}, {Case: "lossy", Replaced: true}, {Case: "lossless", Replaced: true, Loss: lossless()}}}
	if got := p.CarriedLosses(); len(got) != 1 || got[0].Case != "lossy" {
		t.Errorf("got %+v, want only the lossy case", got)
	}
}

func TestDroppedRewind(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Plan)
		want   bool
	}{
		"dropped":              {func(*Plan) {}, true},
		"no attempt":           {func(p *Plan) { p.Earlier = nil }, false},
		"has its own rewind":   {asRewind, false},
		"was no rewind":        {func(p *Plan) { p.Earlier[1].Rewind = "" }, false},
		"its data goes on":     {func(p *Plan) { p.Earlier[1].Replaced = true }, false},
		"uses the same source": {func(p *Plan) { p.Source.ID = "old" }, false},
	} {
		p := rebuildOfOne()
		p.Earlier = []Attempt{{}, {Source: "old", Rewind: "old"}}
		c.change(&p)
		if _, got := p.DroppedRewind(); got != c.want {
			t.Errorf("%s: DroppedRewind = %t, want %t", name, got, c.want)
		}
	}
}

func TestBetterSourceIsNewAndAhead(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Plan)
		found  selection.Candidate
		want   bool
	}{
		"new and ahead": {func(*Plan) {}, snapshotAt("new", 101), true},
		"not ahead":     {func(*Plan) {}, snapshotAt("new", 100), false},
		"passed over":   {func(*Plan) {}, snapshotAt("seen", 101), false},
		"a rewind":      {asRewind, snapshotAt("new", 101), false},
		"from a member": {func(p *Plan) { p.Source.Kind = selection.FromSurvivor }, snapshotAt("new", 101), false},
	} {
		p := rebuildOfOne()
		c.change(&p)
		if got := p.HasBetterSource([]selection.Candidate{snapshotAt("seen", 101)}, []selection.Candidate{c.found}, Progress{}); got != c.want {
			t.Errorf("%s: HasBetterSource = %t, want %t", name, got, c.want)
		}
	}
}
