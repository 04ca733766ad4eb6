package cases

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

// movedAside returns a case that has moved the data dir of m1 aside.
func movedAside(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	f.must(f.dir.Write(casefile.FactsFile, f.facts))
	f.writeFile(filepath.Join(f.setAside("m1").To, "db"), "old data")
	f.journal(f.dir, f.done("set-aside@m1", action.Moved{}))
	return f
}

// restoredOn returns the hosts on which a rollback puts an old data dir back.
func restoredOn(p plan.Plan) (hosts []string) {
	for _, s := range p.Steps {
		if s.Action.Kind() == action.KindPutInPlace {
			hosts = append(hosts, s.Host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// startCompaction adds a high-risk step on hm2 to the plan, and journals its start.
func (f *fixture) startCompaction() {
	f.t.Helper()
	f.plan.Steps = append(f.plan.Steps, plan.Step{ID: "compact@m2", Host: "hm2", Action: action.Compact{Through: "m2"}})
	f.journal(f.dir, started("compact@m2"))
}

// addWALMove adds a step that moves the WAL files of m1 aside.
func (f *fixture) addWALMove() action.SetAside {
	dir := f.t.TempDir()
	a := action.SetAside{From: dir, To: filepath.Join(dir, "wal.salvor-"+caseName), LogFiles: true}
	f.plan.Steps = append(f.plan.Steps, plan.Step{ID: "set-aside@m1-wal", Host: "hm1", Action: a})
	return a
}

func TestPlanRollbackRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*fixture)
		err     error
		refusal string
	}{
		"task without a rollback": {func(f *fixture) { f.plan.Task = plan.TaskPowerOff }, plan.ErrIrreversible, "salvor cluster power on"},
		"no facts":                {func(f *fixture) { f.must(os.Remove(f.dir.Path(casefile.FactsFile))) }, fs.ErrNotExist, casefile.FactsFile},
		"damaged journal":         {func(f *fixture) { f.damage(f.dir, casefile.JournalFile) }, nil, "read journal"},
		"host refuses":            {func(f *fixture) { f.upgrade("hm3") }, transport.ErrVersion, "hm3"},
		"old data was deleted":    {func(f *fixture) { f.must(os.RemoveAll(f.setAside("m1").To)) }, plan.ErrIrreversible, "on hm1 no longer exists"},
		"WAL partly moved": {func(f *fixture) {
			f.must(os.Mkdir(f.addWALMove().Unfinished(), 0o700))
		}, plan.ErrIrreversible, "only part of the WAL"},
		"live cluster was changed": {func(f *fixture) {
			f.startCompaction()
			f.journal(f.dir, f.done("compact@m2", nil))
		}, plan.ErrIrreversible, "the cluster is running"},
		"high-risk step on an unreachable host": {func(f *fixture) {
			f.startCompaction()
			f.disconnect("hm2")
		}, nil, "check whether step compact@m2 was done"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := movedAside(t)
			c.change(f)
			_, err := planRollback(t.Context(), f.fleet(), f.dir, f.plan, cluster.Facts{})
			checkRefused(t, err, c.err, c.refusal)
		})
	}
}

func TestPlanRollbackRestoresWhatWasMoved(t *testing.T) {
	const step = "set-aside@m2"
	onlyFirst := []string{"hm1"}
	for name, c := range map[string]struct {
		change func(*fixture)
		want   []string
	}{
		"journaled move":       {func(*fixture) {}, onlyFirst},
		"WAL move not started": {func(f *fixture) { f.addWALMove() }, onlyFirst},
		"nothing was there":    {func(f *fixture) { f.journal(f.dir, f.done(step, action.Moved{Note: "nothing there"})) }, onlyFirst},
		"killed before a move": {func(f *fixture) { f.journal(f.dir, started(step)) }, onlyFirst},
		"killed after a move": {func(f *fixture) {
			f.journal(f.dir, started(step))
			f.writeFile(filepath.Join(f.setAside("m2").To, "db"), "old data")
		}, []string{"hm1", "hm2"}},
		"move on an unreachable host": {func(f *fixture) {
			f.journal(f.dir, f.done(step, action.Moved{}))
			f.disconnect("hm2")
		}, onlyFirst},
		"unfinished move on an unreachable host": {func(f *fixture) {
			f.journal(f.dir, started(step))
			f.disconnect("hm2")
		}, onlyFirst},
		"restored by an earlier rollback": {func(f *fixture) {
			a := f.setAside("m1")
			f.must(os.Rename(a.To, a.From))
			f.must(os.Mkdir(a.To+".undone", 0o700))
		}, onlyFirst},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := movedAside(t)
			c.change(f)
			p, err := planRollback(t.Context(), f.fleet(), f.dir, f.plan, cluster.Facts{})
			checkFollowUp(t, p, err, "rollback")
			if got := restoredOn(p); !slices.Equal(got, c.want) {
				t.Errorf("the plan restores data dirs on %q, want %q", got, c.want)
			}
		})
	}
}

func TestPlanRollbackOfReplacedKeys(t *testing.T) {
	for name, c := range map[string]struct {
		content                  string
		intermediate, unfinished bool
		refusal                  string
	}{
		"unchanged":                   {content: "new key"},
		"changed by a later case":     {content: "newer key", refusal: "its files have changed since"},
		"overwritten by a later step": {content: "newer key", intermediate: true},
		"killed while replacing":      {content: "old key", unfinished: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, dir := newFixture(t), t.TempDir() // the case of a task has no stored facts
			key := hostfiles.Entry{Path: filepath.Join(dir, "sa.key"), Mode: 0o600, UID: os.Getuid(), GID: os.Getgid(), SHA256: hostfiles.Digest([]byte("new key"))}
			f.writeFile(key.Path, c.content)
			files := action.PutFiles{Files: []hostfiles.Entry{key}, From: filepath.Join(dir, "staged"), Aside: filepath.Join(dir, "aside")}
			steps := plan.OneAfterAnother("hm1", action.ReplaceFiles{PutFiles: files, Intermediate: c.intermediate})
			task, err := plan.Compose(plan.TaskNewCA, f.plan.Config, caseName, steps)
			f.must(err)
			f.journal(f.dir, started(steps[0].ID))
			if !c.unfinished {
				f.journal(f.dir, f.done(steps[0].ID, action.PutFilesResult{}))
			}
			p, err := planRollback(t.Context(), f.fleet(), f.dir, task, cluster.Facts{})
			if c.refusal != "" {
				checkRefused(t, err, plan.ErrIrreversible, c.refusal)
				return
			}
			checkFollowUp(t, p, err, "rollback")
			if !p.HasStep(action.KindTakeFilesBack) {
				t.Errorf("got steps %+v, want one that restores the old key", p.Steps)
			}
		})
	}
}

func TestPlanRollbackOfTakeover(t *testing.T) {
	fenced := standby.State{Backup: "b1", Fenced: time.Unix(1, 0)}
	for name, c := range map[string]struct {
		state             standby.State
		responds, refused bool
	}{
		"standby responds":     {state: fenced, responds: true, refused: true},
		"no record of a fence": {responds: true, refused: true},
		"primary responds":     {state: standby.State{Backup: "b1"}, responds: true},
		"no load balancer":     {state: fenced},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, extraConfig := movedAside(t), ""
			if c.responds {
				server := httptest.NewTLSServer(http.NotFoundHandler())
				defer server.Close()
				extraConfig = "kubernetes: {loadBalancer: '" + server.URL + "', nodes: [{host: h}]}\n"
			}
			f.takeOver(c.state, extraConfig)
			p, err := planRollback(t.Context(), f.fleet(), f.dir, f.plan, cluster.Facts{})
			if c.refused {
				checkRefused(t, err, plan.ErrIrreversible, "redirect them first")
				return
			}
			checkFollowUp(t, p, err, "rollback")
		})
	}
}
