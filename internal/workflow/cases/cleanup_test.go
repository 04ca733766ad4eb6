package cases

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// recovered returns a case that has built the serving cluster, but has no verdict yet.
func recovered(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	f.now = stories.Serving()
	f.plan.Expect.Checks = []plan.Check{plan.CheckLeader, plan.CheckMembers, plan.CheckClusterID} // these need only facts
	f.journal(f.dir, began(), f.built(servingClusterID()), ended())
	return f
}

func (f *fixture) planCleanup() (plan.Plan, error) {
	w := &workflow.Workflow{Config: func() (cluster.Config, error) { return cluster.Config{}, fs.ErrNotExist }}
	cleanup, err := PlanCleanup(f.t.Context(), w, f.fleet(), f.dir, f.plan)
	return cleanup.Plan, err
}

// deleted returns what a plan deletes, as HOST:PATH.
func deleted(p plan.Plan) (paths []string) {
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.Discard); ok {
			paths = append(paths, s.Host+":"+a.Path)
		}
	}
	return paths
}

// The cluster is healthy, so only the stored verdict prevents the cleanup.
func TestPlanCleanupRequiresPassedVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		task    plan.Task
		verdict any
	}{
		"failed verdict":         {verdict: casefile.Verdict{}},
		"task without a verdict": {task: plan.TaskCertificates},
		"task that failed":       {task: plan.TaskCertificates, verdict: casefile.Verdict{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := recovered(t)
			f.plan.Task = c.task
			if c.verdict != nil {
				f.must(f.dir.Write(casefile.VerdictFile, c.verdict))
			}
			_, err := f.planCleanup()
			checkRefused(t, err, nil, "has not passed verification")
		})
	}
}

func TestPlanCleanupVerifiesAgain(t *testing.T) {
	// Verification reports a check that it does not support as unknown, under the requested name.
	unconfirmed := func(checks ...plan.Check) func(*fixture) {
		return func(f *fixture) { f.plan.Expect.Checks = append(f.plan.Expect.Checks, checks...) }
	}
	const nothingDeleted = "so nothing was deleted"
	for name, c := range map[string]struct {
		change  func(*fixture)
		err     error
		refusal string
	}{
		"still healthy":              {change: func(*fixture) {}},
		"checks unrelated to data":   {change: unconfirmed("nodes", "endpoints", "load-balancer")},
		"task is not verified again": {change: func(f *fixture) { f.plan.Task, f.now = plan.TaskCertificates, lostQuorum() }},
		"nodes and another check":    {unconfirmed("nodes", "api-objects"), workflow.ErrVerdict, nothingDeleted},
		"quorum lost again":          {func(f *fixture) { f.now = lostQuorum() }, workflow.ErrVerdict, nothingDeleted},
		"host unreachable":           {func(f *fixture) { f.disconnect("hm3") }, workflow.ErrVerdict, nothingDeleted},
		"another cluster is serving": {func(f *fixture) { f.now = serving(otherClusterID) }, workflow.ErrVerdict, nothingDeleted},
		"partly decoded verdict": {func(f *fixture) {
			f.must(f.dir.Write(casefile.VerdictFile, map[string]any{"passed": true, "checks": "damaged"}))
		}, nil, "read case"},
		"a mirror has no verdict":     {change: func(f *fixture) { f.must(os.Remove(f.dir.Path(casefile.VerdictFile))) }},
		"verification cannot be done": {func(f *fixture) { f.damage(f.dir, casefile.JournalFile) }, nil, "read journal"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { // a failed verification is retried for several seconds
				f := recovered(t)
				f.must(f.dir.Write(casefile.VerdictFile, casefile.Verdict{Passed: true}))
				c.change(f)
				p, err := f.planCleanup()
				if c.refusal != "" {
					checkRefused(t, err, c.err, c.refusal)
					return
				}
				checkFollowUp(t, p, err, "cleanup")
				got := deleted(p)
				for _, m := range f.plan.Config.Members {
					old, live := m.Host+":"+f.setAside(m.Name).To, m.Host+":"+m.DataDir
					if !slices.Contains(got, old) || slices.Contains(got, live) {
						t.Errorf("the plan deletes %q, want %s and not %s", got, old, live)
					}
				}
			})
		})
	}
}

// fetchBackup stores a backup for a case on a host, and returns its directory as HOST:PATH.
func (f *fixture) fetchBackup(host, name string) string {
	f.t.Helper()
	dir := filepath.Join(f.host(host).FetchedPath(), name)
	f.writeFile(filepath.Join(dir, "snapshot.db"), "snapshot")
	return host + ":" + dir
}

func TestPlanForget(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*fixture)
		err     error
		refusal string
	}{
		"no mirrors":               {change: func(*fixture) {}},
		"approved but not started": {change: func(f *fixture) { f.mirror("hm2", caseName, casefile.Entry{Event: casefile.EventAccepted}) }},
		"another case was started": {change: func(f *fixture) { f.mirror("hm2", "other", began()) }},
		"host refuses":             {func(f *fixture) { f.upgrade("hm3") }, transport.ErrVersion, "hm3"},
		"started elsewhere":        {func(f *fixture) { f.mirror("hm2", caseName, began()) }, nil, "according to the mirror on hm2"},
		"damaged mirror":           {func(f *fixture) { f.damage(f.mirror("hm2", caseName), casefile.JournalFile) }, nil, "according to the mirror on hm2"},
		"unreadable mirror": {func(f *fixture) {
			f.writeFile(filepath.Join(f.mirror("hm2", caseName).Path(casefile.JournalFile), "file"), "")
		}, nil, "check whether case " + caseName + " was started"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			want := []string{f.fetchBackup("hm1", caseName), f.fetchBackup("hm2", caseName)}
			f.fetchBackup("hm1", "other")
			c.change(f)
			p, err := PlanForget(t.Context(), progress.Reporter{}, f.fleet(), Unstarted{Directory: f.dir, Config: f.plan.Config})
			if c.refusal != "" {
				checkRefused(t, err, c.err, c.refusal)
				return
			}
			checkFollowUp(t, p, err, "cleanup")
			if got := deleted(p); !slices.Equal(got, want) {
				t.Errorf("the plan deletes %q, want %q", got, want)
			}
		})
	}
}

// A fetched backup is decrypted, so the operator must learn that a copy may remain.
func TestPlanForgetWarnsOfAnUnreachableHost(t *testing.T) {
	f := newFixture(t)
	want := []string{f.fetchBackup("hm1", caseName)}
	f.disconnect("hm3")
	var printed strings.Builder
	out := progress.Reporter{Write: func(format string, args ...any) { fmt.Fprintf(&printed, format, args...) }}
	p, err := PlanForget(t.Context(), out, f.fleet(), Unstarted{Directory: f.dir, Config: f.plan.Config})
	checkFollowUp(t, p, err, "cleanup")
	if got := deleted(p); !slices.Equal(got, want) || !strings.HasPrefix(printed.String(), "host hm3 is unreachable") {
		t.Errorf("the plan deletes %q and prints %q, want %q and a warning about hm3", got, printed.String(), want)
	}
}

func TestPlanForgetWithoutFetchedBackup(t *testing.T) {
	for name, c := range map[string]struct {
		arg     string
		err     error
		refusal string
	}{
		"local case":   {caseName, nil, "has nothing to clean up"},
		"unknown case": {"unknown", fs.ErrNotExist, "case unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.must(f.dir.Write(casefile.PlanFile, f.plan))
			f.disconnect("hm3")
			w := &workflow.Workflow{Cases: filepath.Dir(f.dir.Dir), Config: func() (cluster.Config, error) { return f.plan.Config, nil }}
			unstarted, ok, err := OpenUnstarted(w, c.arg)
			if !ok {
				t.Fatalf("got a started case and error %v, want an unstarted case", err)
			}
			var printed []string
			out := progress.Reporter{Write: func(format string, args ...any) { printed = append(printed, fmt.Sprintf(format, args...)) }}
			_, err = PlanForget(t.Context(), out, f.fleet(), unstarted)
			checkRefused(t, err, c.err, c.refusal)
			if len(printed) != 1 || !strings.HasPrefix(printed[0], "host hm3 is unreachable") {
				t.Errorf("printed %q, want one warning that hm3 is unreachable", printed)
			}
		})
	}
}

// PlanForget skips verification, so it must never get a case that has run.
func TestOpenUnstartedRejectsStartedCase(t *testing.T) {
	f := newFixture(t)
	f.must(f.dir.Write(casefile.PlanFile, f.plan))
	f.journal(f.dir, began())
	if _, ok, err := OpenUnstarted(&workflow.Workflow{}, f.dir.Dir); ok || err != nil {
		t.Errorf("got %v, %v; want false and no error", ok, err)
	}
}
