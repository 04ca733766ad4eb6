package workflow

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// CaseLine is one case in a list.
type CaseLine struct {
	Name string `json:"name"`
	// Where is its folder, or the hosts that keep a mirror of it.
	Where    string `json:"where"`
	Scenario string `json:"scenario,omitempty"`
	// State says how far it is; "unreadable" where it cannot be read, and of a host that
	// could not be asked the reason.
	State string `json:"state"`
	// Fetched are the hosts on which a backup lies that was fetched for it.
	Fetched []string `json:"fetched,omitempty"`

	// cluster is the name of the cluster that the case's plan is for.
	cluster string
}

// ListCases lists the cases that are kept here and, where salvor.yaml can be read, those
// that its hosts keep a mirror of or a fetched backup for.
func (w *Workflow) ListCases(ctx context.Context) ([]CaseLine, error) {
	lines, err := localCases(w.Cases)
	if err != nil {
		return nil, err
	}
	cfg, err := w.Config()
	if errors.Is(err, fs.ErrNotExist) {
		return lines, nil
	}
	if err != nil {
		w.tell("the hosts are not asked for their mirrors: %v", err)
		return lines, nil
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return nil, err
	}
	defer fleet.Close()
	lines = append(lines, mirrors(ctx, fleet.Hosts())...)
	return withFetched(lines, fetchedFor(ctx, fleet)), nil
}

func localCases(parent string) ([]CaseLine, error) {
	entries, err := os.ReadDir(parent)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []CaseLine
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), fetching) {
			continue // a fetch that was interrupted
		}
		folder, err := casefile.Open(filepath.Join(parent, e.Name()))
		if errors.Is(err, casefile.ErrFormat) {
			out = append(out, CaseLine{Name: e.Name(), Where: filepath.Join(parent, e.Name()), State: "unreadable"})
			continue
		}
		if err != nil {
			continue // no case
		}
		c, err := folder.Load()
		if err != nil {
			out = append(out, CaseLine{Name: e.Name(), Where: folder.Dir, State: "unreadable"})
			continue
		}
		l := CaseLine{Name: c.Name, Where: folder.Dir, State: stateOf(c)}
		if c.Plan != nil {
			l.Scenario, l.cluster = cmp.Or(string(c.Plan.Task), string(c.Plan.Scenario)), c.Plan.Config.Cluster
		} else if c.Diagnosis != nil {
			l.Scenario = string(c.Diagnosis.Scenario)
		}
		out = append(out, l)
	}
	return takenBack(out), nil
}

// The states of a case.
const (
	stateFetched     = "fetched"     // nothing else is known of it
	stateSeen        = "seen"        // there is no plan
	statePlanned     = "planned"     // its plan was not begun
	stateInterrupted = "interrupted" // its run did not end, or ended with an error
	stateDone        = "done"        // without a verdict
	stateUnproven    = "not proven"  // the verdict did not pass
	statePassed      = "passed"      // so did the verdict
	stateRolledBack  = "rolled back" // by another case
)

// stateOf says in a word or two how far a case is.
func stateOf(c casefile.Case) string {
	switch {
	case c.Verdict != nil && c.Verdict.Passed:
		return statePassed
	case c.Verdict != nil:
		return stateUnproven
	case c.Plan == nil:
		return stateSeen
	case !casefile.Begun(c.Journal):
		return statePlanned
	}
	if casefile.Ended(c.Journal) {
		return stateDone
	}
	return stateInterrupted
}

// takenBack marks the cases of a list that others in it have rolled back: nobody is to go on
// with them.
func takenBack(lines []CaseLine) []CaseLine {
	for i, l := range lines {
		if slices.ContainsFunc(lines, func(o CaseLine) bool { return o.State == stateDone && strings.HasPrefix(o.Name, rollbackOf(l.Name)) }) {
			lines[i].State = stateRolledBack
		}
	}
	return lines
}
