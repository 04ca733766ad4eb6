package cases

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/inuse"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/workflow"
)

// MaxWatched is how many cases Local and Mirrored return, apart from older ones that are running.
const MaxWatched = 50

// Status is a case as an onlooker sees it. Reading it changes nothing and takes no lock.
type Status struct {
	// Case has no facts or diagnosis, unless it is local and was requested by name.
	casefile.Case
	// Running is true while a process runs the plan or verifies the result.
	Running bool
	// Dir is the directory of a local case. Otherwise Mirror is the host that it was read from.
	// A mirror has no verdict.
	Dir, Mirror string
	// Rollback names the case that has begun to undo this one, and RolledBack is true once that has
	// finished. Merge sets both.
	Rollback   string
	RolledBack bool
	// Superseded is true if the case was not finished, and a later one has taken over. Merge sets it.
	Superseded bool
	// Err is why the case cannot be read.
	Err error

	// forTheseHosts is false for the plan of a clone, which has the same name and UID.
	forTheseHosts bool
}

// Summary returns the state that `salvor case list` shows, which does not consider Running.
func (s Status) Summary() Line {
	switch {
	case s.Err != nil:
		return Line{Name: s.Name, State: unreadable}
	case s.RolledBack:
		return Line{Name: s.Name, State: stateRolledBack}
	case s.Superseded:
		return Line{Name: s.Name, State: stateSuperseded}
	}
	return Line{Name: s.Name, State: stateOf(s.Case)}
}

// Applicable reports whether the case has a saved plan that `salvor case apply` would run on this cluster.
// That command takes the hosts from the plan, and not from salvor.yaml.
func (s Status) Applicable() bool {
	return s.Summary().State == statePlanned && s.forTheseHosts && !s.Running && s.Plan.Undoes == ""
}

// LastEntry returns the newest entry of the journal, or the zero Entry.
func (s Status) LastEntry() casefile.Entry {
	if len(s.Journal) == 0 {
		return casefile.Entry{}
	}
	return s.Journal[len(s.Journal)-1]
}

// Local returns the cluster's newest cases in the cases directory. If name is not empty, it returns
// that case with its rollbacks and cleanups. The name is only compared, and never used as a path.
func Local(w *workflow.Workflow, name string) ([]Status, error) {
	cfg, err := w.Config()
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(w.Cases)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []Status
	for _, e := range slices.Backward(entries) {
		if !isSelected(e.Name(), name, cfg) {
			continue
		}
		// The mark is read first. Otherwise a run that ends in between would seem interrupted.
		dir := absolute(filepath.Join(w.Cases, e.Name()))
		running := inuse.Marked(dir)
		if len(all) >= MaxWatched && !running {
			continue
		}
		caseDir, err := casefile.Open(dir)
		if err != nil && !errors.Is(err, casefile.ErrFormat) {
			continue // not a case
		}
		s := Status{Case: casefile.Case{Name: e.Name()}, Dir: dir, Err: err}
		if err == nil {
			s.Err = s.load(caseDir, e.Name() == name)
		}
		s.Running = running || inuse.Marked(dir) // a run may also begin in between
		s.forTheseHosts = s.Plan != nil && shareHost(s.Plan.Config, cfg)
		if s.belongsTo(cfg) {
			all = append(all, s)
		}
	}
	return all, nil
}

// isSelected reports whether a case is named after the cluster, and its name starts with prefix.
func isSelected(name, prefix string, cfg cluster.Config) bool {
	if cmdline.QuoteShell(name) != name {
		return false // Salvor did not choose this name, and it must not get into a suggested command
	}
	afterTime := func(name string) string { return name[min(len(name), len("20060102-150405")):] }
	return strings.HasPrefix(name, prefix) && strings.HasPrefix(afterTime(name), afterTime(casefile.NewName(time.Time{}, cfg.Cluster, "")))
}

// load reads a case. Unless whole is set, it skips the facts of a case with a plan, which are large.
func (s *Status) load(caseDir casefile.Directory, whole bool) (err error) {
	if whole || caseDir.Read(casefile.PlanFile, &s.Plan) != nil {
		s.Case, err = caseDir.Load()
	} else if err = caseDir.Read(casefile.VerdictFile, &s.Verdict); err == nil || errors.Is(err, fs.ErrNotExist) {
		s.Journal, err = casefile.ReadJournal(caseDir.Path(casefile.JournalFile))
	}
	if !casefile.Ended(s.Journal) {
		s.Verdict = nil // it would be that of an earlier run
	}
	return err
}

func (s Status) belongsTo(cfg cluster.Config) bool {
	switch {
	case s.Plan != nil:
		return sameCluster(s.Plan.Config, cfg)
	case s.Facts != nil:
		return sameCluster(s.Facts.Config, cfg)
	}
	return true // only its name can be read
}

// sameCluster reports whether two configurations describe one cluster. The name is not enough,
// because many clusters keep their installer's default.
func sameCluster(a, b cluster.Config) bool {
	switch {
	case a.Cluster != b.Cluster:
		return false
	case a.Managed != nil && b.Managed != nil:
		return a.Managed.Server == b.Managed.Server
	case a.Identity.KubeSystemUID != "" && a.Identity.KubeSystemUID == b.Identity.KubeSystemUID:
		return true
	}
	return shareHost(a, b)
}

// shareHost reports whether two configurations have a host in common. Sites behind different jump
// hosts can use the same addresses.
func shareHost(a, b cluster.Config) bool {
	return slices.ContainsFunc(a.Hosts, func(h cluster.Host) bool {
		other, ok := b.Host(h.Name)
		return ok && h.Address == other.Address && slices.Equal(h.Jump, other.Jump)
	})
}

// Merge combines the results of Local and Mirrored: running cases first, and then the newest. Of the
// copies of a case it keeps the one with the longest journal, or else the local one.
func Merge(local, mirrored []Status) []Status {
	all := slices.Concat(local, mirrored)
	slices.SortStableFunc(all, func(a, b Status) int {
		return cmp.Or(cmp.Compare(b.Name, a.Name), cmp.Compare(lastSeq(b.Journal), lastSeq(a.Journal)))
	})
	all = slices.CompactFunc(all, func(a, b Status) bool { return a.Name == b.Name })
	var lines []Line
	for _, s := range all {
		lines = append(lines, lineOf(s.Case))
	}
	lines = markSuperseded(lines)
	var running, others []Status
	for i, s := range all {
		s.Superseded = lines[i].State == stateSuperseded && !s.Running
		for _, o := range slices.Backward(all) {
			if !s.RolledBack && o.undoes(s) {
				s.Rollback, s.RolledBack = o.Name, casefile.Ended(o.Journal)
			}
		}
		if s.Running {
			running = append(running, s)
		} else {
			others = append(others, s)
		}
	}
	return append(running, others[:min(len(others), MaxWatched)]...)
}

// undoes reports whether s is a rollback of original that has begun. An unfinished one does not count
// if the original was resumed after it.
func (s Status) undoes(original Status) bool {
	return cluster.IsRollbackOf(s.Name, original.Name) && (casefile.Ended(s.Journal) || s.LastEntry().At.After(original.LastEntry().At))
}
