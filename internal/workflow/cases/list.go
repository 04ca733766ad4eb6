package cases

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/collect"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Line summarizes one case.
type Line struct {
	Name string `json:"name"`
	// Where is the case directory, or "mirror on" followed by the hosts that have a mirror of it.
	Where    string `json:"where"`
	Scenario string `json:"scenario,omitempty"`
	// State is the progress of the case, or "unreadable". If a host could not be queried, Name is
	// "?" and State is the error.
	State string `json:"state"`
	// Fetched lists the hosts that hold a backup fetched for this case.
	Fetched []string `json:"fetched,omitempty"`
	// Mirrors lists the hosts that have a mirror of the case.
	Mirrors []string `json:"-"`
	// IsLocal is true if Where is a directory.
	IsLocal bool `json:"-"`
	// Err is the error that State holds if a host could not be queried.
	Err error `json:"-"`

	// fullestMirror is the host whose mirror has the most of the journal.
	fullestMirror string
	// config and record are set if the case has a plan. isIncident is true if that is not a task.
	config     *cluster.Config
	record     cluster.CaseRecord
	isIncident bool
	// unverified is set if every step of a local case is done, but its verification did not end.
	unverified bool
}

// List lists the local cases. If salvor.yaml can be read, it adds the cases for which a host
// has a mirror or a fetched backup.
func List(ctx context.Context, w *workflow.Workflow) ([]Line, error) {
	lines, err := localCases(w.Cases)
	if err != nil {
		return nil, err
	}
	cfg, err := w.Config()
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			w.Progress.Print("cannot list the case mirrors on the hosts: %v", err)
		}
		return combine(lines, nil), nil
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return nil, err
	}
	defer fleet.Close()
	return withFetched(combine(lines, mirrors(ctx, fleet.Hosts())), fetchedBackups(ctx, fleet)), nil
}

func localCases(parent string) ([]Line, error) {
	entries, err := os.ReadDir(parent)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []Line
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), workflow.PartialCasePrefix) {
			continue // a fetch that was interrupted
		}
		caseDir, err := casefile.Open(filepath.Join(parent, e.Name()))
		var c casefile.Case
		if err == nil {
			c, err = caseDir.Load()
		} else if !errors.Is(err, casefile.ErrFormat) {
			continue // not a case
		}
		if err != nil {
			out = append(out, Line{Name: e.Name(), Where: filepath.Join(parent, e.Name()), State: unreadable})
			continue
		}
		l := lineOf(c)
		l.Where, l.IsLocal = caseDir.Dir, true
		l.unverified = c.Plan != nil && c.Verdict == nil && c.Plan.Undoes == "" && c.Plan.Task.Resumable()
		out = append(out, l)
	}
	return out, nil
}

// lineOf summarizes a case, wherever it is stored.
func lineOf(c casefile.Case) Line {
	l := Line{Name: c.Name, State: stateOf(c)}
	if p := c.Plan; p != nil {
		l.Scenario, l.config = cmp.Or(string(p.Task), string(p.Scenario)), &p.Config
		l.record, l.isIncident = c.Record(), p.Task.IsIncident()
	} else if c.Diagnosis != nil {
		l.Scenario = string(c.Diagnosis.Scenario)
	}
	return l
}

// combine returns one line for each case, in the state that its longest journal and the later cases show.
func combine(local, mirrored []Line) []Line {
	all := slices.Clone(local)
	for _, m := range mirrored {
		i := slices.IndexFunc(local, func(l Line) bool { return l.Name == m.Name })
		if i < 0 {
			all = append(all, m)
			continue
		}
		if all[i].Mirrors = m.Mirrors; m.record.Entries > all[i].record.Entries && all[i].State != unreadable {
			all[i].State, all[i].record, all[i].unverified = m.State, m.record, false // it was resumed elsewhere
		}
	}
	return markSuperseded(markRolledBack(all))
}

// markSuperseded marks the unfinished cases and the saved plans that a later case of the same cluster has taken over from.
func markSuperseded(lines []Line) []Line {
	for i, l := range lines {
		if !l.isIncident || l.State != stateInterrupted && l.State != statePlanned {
			continue
		}
		var records []cluster.CaseRecord
		for _, other := range lines {
			if other.isIncident && other.State != statePlanned && sameCluster(*l.config, *other.config) {
				records = append(records, other.record)
			}
		}
		if cluster.NewCaseHistory(records).SupersededBy(l.record) != "" {
			lines[i].State = stateSuperseded
		}
	}
	return lines
}

// The states of a case.
const (
	stateFetched     = "fetched"     // only a fetched backup remains
	stateSeen        = "seen"        // observed, but there is no plan
	statePlanned     = "planned"     // the plan has not been started
	stateInterrupted = "interrupted" // the run did not finish, or failed
	stateDone        = "done"        // finished, without a verdict
	stateUnproven    = "not proven"  // verification failed
	statePassed      = "passed"      // verification passed
	statePartial     = "partial"     // verification passed, but the plan omits requested objects
	stateRolledBack  = "rolled back" // by another case
	stateSuperseded  = "superseded"  // not finished, and a later case has taken over
)

// unreadable takes the place of the state if a case cannot be loaded.
const unreadable = "unreadable"

// StateText returns State as a translatable message.
func (l Line) StateText() i18n.Text {
	if l.Err != nil {
		return i18n.ErrorText(l.Err)
	}
	return map[string]i18n.Text{
		stateFetched:     i18n.Textf("fetched"),
		stateSeen:        i18n.Textf("seen"),
		statePlanned:     i18n.Textf("planned"),
		stateInterrupted: i18n.Textf("interrupted"),
		stateDone:        i18n.Textf("done"),
		stateUnproven:    i18n.Textf("not proven"),
		statePassed:      i18n.Textf("passed"),
		statePartial:     i18n.Textf("partly done"),
		stateRolledBack:  i18n.Textf("rolled back"),
		stateSuperseded:  i18n.Textf("superseded"),
		unreadable:       i18n.Textf("unreadable"),
	}[l.State]
}

func stateOf(c casefile.Case) string {
	omits := false
	if c.Plan != nil {
		_, omits = c.Plan.Omitted()
	}
	switch {
	case c.Verdict != nil && c.Verdict.Passed && omits:
		return statePartial
	case c.Verdict != nil && c.Verdict.Passed:
		return statePassed
	case c.Verdict != nil:
		return stateUnproven
	case c.Plan == nil:
		return stateSeen
	case !casefile.Begun(c.Journal):
		return statePlanned
	case casefile.Ended(c.Journal):
		return stateDone
	}
	return stateInterrupted
}

// markRolledBack marks the cases that another case in the list has rolled back, so that they are
// not resumed.
func markRolledBack(lines []Line) []Line {
	for i, l := range lines {
		undoes := func(other Line) bool { return other.State == stateDone && cluster.IsRollbackOf(other.Name, l.Name) }
		if slices.ContainsFunc(lines, undoes) {
			lines[i].State = stateRolledBack
		}
	}
	return lines
}

// fetchedBackups returns the directories of fetched backups, by case and then by host. Unreachable
// hosts are skipped, because the callers report them separately.
func fetchedBackups(ctx context.Context, fleet *rpc.Fleet) map[string]map[string]string {
	paths := map[string]map[string]string{}
	byHost := wait.Parallel(fleet.Hosts(), func(h *rpc.Host) []collect.Fetched {
		fetched, _ := h.Fetched(ctx, fleet.Config)
		return fetched
	})
	for i, all := range byHost {
		for _, f := range all {
			if paths[f.Case] == nil {
				paths[f.Case] = map[string]string{}
			}
			paths[f.Case][fleet.Hosts()[i].Name] = f.Path
		}
	}
	return paths
}

// withFetched records in each line the hosts that hold a fetched backup, and adds a line for each
// case that is known only by such a backup.
func withFetched(lines []Line, fetched map[string]map[string]string) []Line {
	for name, paths := range fetched {
		hosts, known := slices.Sorted(maps.Keys(paths)), false
		for i := range lines {
			if lines[i].Name == name {
				lines[i].Fetched, known = hosts, true
			}
		}
		if !known {
			lines = append(lines, Line{Name: name, State: stateFetched, Fetched: hosts})
		}
	}
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(a.Name, b.Name) })
	return lines
}
