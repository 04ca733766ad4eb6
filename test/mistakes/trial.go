package mistakes

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/test/wait"
)

// trial is one seed on one site.
type trial struct {
	testing.TB
	site   Site
	ledger ledger
}

// Run writes to a healthy cluster, makes one to three mistakes, and recovers it.
func Run(tb testing.TB, site Site, seed uint64) {
	tb.Helper()
	r := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // a seed always makes the same mistakes
	all := mistakesOn(site)
	steps := make([]Step, 1+r.IntN(3))
	for i := range steps {
		steps[i] = Step{Mistake: all[r.IntN(len(all))].name, Members: someMembers(r)}
	}
	Replay(tb, site, steps)
}

// Step is one mistake, by its name, on some members.
type Step struct {
	Mistake string
	Members []int
	// Down members are stopped while the others make the mistake, elect a leader and accept writes.
	// They start again after the next step's mistake, or before the recovery.
	Down []int
	// AwaitServing waits until the members serve again by themselves.
	AwaitServing bool
}

// Replay is Run with chosen mistakes.
func Replay(tb testing.TB, site Site, steps []Step) {
	tb.Helper()
	t := &trial{TB: tb, site: site, ledger: ledger{acknowledged: writes{}}}
	t.makeHistory()
	all := mistakesOn(site)
	var down []int
	for _, s := range steps {
		i := slices.IndexFunc(all, func(m mistake) bool { return m.name == s.Mistake })
		if i < 0 {
			t.Fatalf("unknown mistake %q", s.Mistake)
		}
		t.Logf("mistake: %s, members %v", s.Mistake, s.Members)
		each(s.Down, site.Stop)
		all[i].do(t, s.Members)
		each(down, site.Start)
		if down = s.Down; len(down) > 0 {
			t.must(s.Members[0], "etcdctl get "+keyPrefix)
		}
		if s.AwaitServing {
			each(s.Members, func(m int) { t.must(m, "etcdctl get "+keyPrefix) })
		}
		t.keepWorking()
	}
	each(down, site.Start)
	t.recoverCluster()
}

func each(members []int, do func(member int)) {
	for _, m := range members {
		do(m)
	}
}

// makeHistory leaves an old copy of each disk, a nightly snapshot, and a later snapshot of
// each member, with writes between them all.
func (t *trial) makeHistory() {
	t.write(6)
	for m := range Members {
		t.site.Signal(m, "STOP")
		t.must(m, `cp -a --sparse=always "$DATA" "$HIDDEN/disk"`)
		t.site.Signal(m, "CONT")
	}
	t.write(6)
	for m := range Members {
		t.must(m, `etcdctl snapshot save "$BACKUP/nightly.db"`)
	}
	for m := range Members {
		t.write(2)
		t.must(m, `etcdctl snapshot save "$HIDDEN/own.db"`)
	}
	t.write(6)
}

// write adds writes to the ledger and waits until every member has them.
func (t *trial) write(count int) {
	for range count {
		wait.Until(t, "a write", func() error { return t.ledger.write(t.site, 0) })
		t.ledger.states = append(t.ledger.states, maps.Clone(t.ledger.acknowledged))
	}
	for m := range Members {
		t.must(m, "etcdctl get "+keyPrefix)
	}
}

// keepWorking tries one write through each member, like clients that are unaware of the mistake.
// A write that times out also gives the supervisors time to restart the members.
func (t *trial) keepWorking() {
	var wg sync.WaitGroup
	var failed [Members]error
	for m := range Members {
		wg.Go(func() { failed[m] = t.ledger.write(t.site, m) })
	}
	wg.Wait()
	for m := range Members {
		if failed[m] != nil {
			continue
		}
		if state, err := t.ledger.served(t.site, m); err == nil {
			t.ledger.states = append(t.ledger.states, state)
		}
	}
}

func (t *trial) must(member int, script string) {
	t.Helper()
	wait.Until(t, script, func() error {
		_, err := t.site.Shell(member, script)
		return err
	})
}

// try runs an operator's command, which an earlier mistake may make fail.
func (t *trial) try(member int, script string) {
	if _, err := t.site.Shell(member, script); err != nil {
		t.Logf("member %d: %v", member, err)
	}
}
