package report

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Load builds the report on a case directory, with the Related cases.
func Load(dir casefile.Directory, o Options) (Document, error) {
	c, err := dir.Load()
	if err != nil {
		return Document{}, err
	}
	return Report(c, o, Related(dir.Dir)...), nil
}

// maxNeighbors is how many cases on each side of a case are searched for the rest of its incident.
const maxNeighbors = 50

// Related returns the cases next to a case directory that its report may need: the cases that can belong
// to the same incident, the quarantine lifts, and the rollbacks and cleanups of all these. It omits
// those that it cannot read, because a report needs only its own case.
func Related(caseDir string) []casefile.Case {
	if absolute, err := filepath.Abs(caseDir); err == nil {
		caseDir = absolute
	}
	s, name := siblings{parent: filepath.Dir(caseDir)}, filepath.Base(caseDir)
	entries, _ := os.ReadDir(s.parent)
	var earlier, later []string
	for _, e := range entries {
		s.names = append(s.names, e.Name())
		switch {
		case clusterInName(name) == "" || clusterInName(e.Name()) != clusterInName(name):
		case e.Name() < name:
			earlier = append(earlier, e.Name())
		case e.Name() > name:
			later = append(later, e.Name())
		}
	}
	slices.Reverse(earlier)
	return slices.Concat(s.followUps(name), s.untilRecovery(earlier), s.untilRecovery(later))
}

// siblings are the directories in parent.
type siblings struct {
	parent string
	names  []string
}

func (s siblings) dir(name string) casefile.Directory {
	return casefile.Directory{Dir: filepath.Join(s.parent, name)}
}

// followUps loads the rollbacks and cleanups of a case, whose names begin with its name.
func (s siblings) followUps(name string) (all []casefile.Case) {
	for _, other := range s.names {
		if !strings.HasPrefix(other, name+"-") {
			continue
		}
		if c, err := s.dir(other).Load(); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// untilRecovery loads the named cases up to the first that has ended an incident.
func (s siblings) untilRecovery(names []string) (all []casefile.Case) {
	for _, name := range names[:min(len(names), maxNeighbors)] {
		var p struct{ Task plan.Task } // the plan of another task can be large
		_ = s.dir(name).Read(casefile.PlanFile, &p)
		if !p.Task.IsIncident() && !canEndOutage(p.Task) && p.Task != plan.TaskLift {
			continue
		}
		c, err := s.dir(name).Load()
		if err != nil {
			continue
		}
		followUps := s.followUps(name)
		all = append(append(all, c), followUps...)
		if p.Task.IsIncident() && OutcomeOf(c) == OutcomeRecovered && finishedFollowUp(c, followUps, false) == nil {
			break
		}
	}
	return all
}

// nameTimeForm is the time with which casefile.NewName begins a name.
const nameTimeForm = "20060102-150405"

// timeInName returns the second in which a case began, or the zero time if its name does not say.
func timeInName(name string) time.Time {
	at, _ := time.Parse(nameTimeForm, name[:min(len(name), len(nameTimeForm))])
	return at
}

// clusterInName returns the part of a name between its time and its last dash. It is empty if Salvor
// has not chosen the name.
func clusterInName(name string) string {
	end := strings.LastIndex(name, "-")
	if timeInName(name).IsZero() || end < len(nameTimeForm) {
		return ""
	}
	return name[len(nameTimeForm):end]
}
