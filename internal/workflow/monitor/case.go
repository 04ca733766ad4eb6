package monitor

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/inuse"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
)

const (
	// maxCaseAge is how long after its last journal entry a case is of interest.
	maxCaseAge = 24 * time.Hour
	// mirrorTimeout limits how long an unreachable host delays an observation.
	mirrorTimeout = 3 * time.Second
)

// Case is a case that has been started. The zero value means that there is none.
type Case struct {
	Name string
	// Active is the time of its last journal entry.
	Active time.Time
	// Stopped is true if it is not running, and has not finished or has not passed its verification.
	Running, Stopped bool
}

// latest returns a running case, or else the most recently active one.
func latest(all ...Case) Case {
	if i := slices.IndexFunc(all, func(c Case) bool { return c.Running }); i >= 0 {
		return all[i]
	}
	return slices.MaxFunc(all, func(a, b Case) int { return a.Active.Compare(b.Active) })
}

func caseOf(name string, journal []casefile.Entry, running bool) Case {
	if !casefile.Begun(journal) {
		return Case{}
	}
	return Case{Name: name, Active: journal[len(journal)-1].At, Running: running, Stopped: !running && !casefile.Ended(journal)}
}

// journalFile identifies the journal of a case.
type journalFile struct {
	caseName string
	modified time.Time
}

// newestCase reads the recent journals, newest first, until one belongs to a case that was started.
func newestCase(files []journalFile, read func(caseName string) Case) Case {
	slices.SortFunc(files, func(a, b journalFile) int { return b.modified.Compare(a.modified) })
	for _, f := range files {
		if time.Since(f.modified) > maxCaseAge {
			break
		}
		if c := read(f.caseName); c.Name != "" {
			return c
		}
	}
	return Case{}
}

// LatestLocalCase returns the cluster's latest case of the last day on this machine. It contacts no host.
func LatestLocalCase(w *workflow.Workflow) (Case, error) {
	cfg, err := w.Config()
	if err != nil {
		return Case{}, err
	}
	return localCase(w.Cases, cfg), nil
}

// LatestMirroredCase returns the cluster's latest case of the last day, as the hosts that respond have it. It
// may have run on any machine.
func LatestMirroredCase(ctx context.Context, w *workflow.Workflow) (Case, error) {
	cfg, err := w.Config()
	if err != nil {
		return Case{}, err
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return Case{}, err
	}
	defer fleet.Close()
	_, found := findMirroredCases(ctx, fleet)
	return latest(append(found, Case{})...), nil
}

// localCase returns a cluster's latest case in parent. It skips what it cannot read, because a
// damaged case must not hide the diagnosis.
func localCase(parent string, cfg cluster.Config) Case {
	var files []journalFile
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(parent, e.Name(), casefile.JournalFile)); err == nil {
			files = append(files, journalFile{e.Name(), info.ModTime()})
		}
	}
	return newestCase(files, func(name string) Case {
		var plan struct {
			Config cluster.Config
			Undoes string
		}
		dir, err := casefile.Open(filepath.Join(parent, name))
		if err != nil || dir.Read(casefile.PlanFile, &plan) != nil || !plannedFor(plan.Config, cfg) {
			return Case{}
		}
		running := inuse.Marked(dir.Dir) // read first, or a run that ends in between would seem interrupted
		journal, _ := casefile.ReadJournal(dir.Path(casefile.JournalFile))
		c := caseOf(name, journal, running)
		var verdict casefile.Verdict
		_ = dir.Read(casefile.VerdictFile, &verdict)                          // there is none if the verification was interrupted
		if c.Name != "" && !running && plan.Undoes == "" && !verdict.Passed { // a rollback or a cleanup is not verified
			c.Stopped = true
		}
		return c
	})
}

// plannedFor reports whether a plan's configuration is that of the cluster. Names are not unique.
func plannedFor(planned, cfg cluster.Config) bool {
	if planned.Managed != nil && cfg.Managed != nil {
		return planned.Managed.Server == cfg.Managed.Server
	}
	return planned.Cluster == cfg.Cluster && cluster.SharesURL(planned.KnownPeerURLs(), cfg.KnownPeerURLs())
}

// mirroredCase returns the latest case that is mirrored on a host.
func mirroredCase(ctx context.Context, client *transport.Client) Case {
	var files []journalFile
	mirrors, _ := client.ListCases(ctx)
	locked := map[string]bool{}
	for _, m := range mirrors {
		locked[m.Case] = !m.LockedSince.IsZero()
		for _, f := range m.Files {
			if f.Name == casefile.JournalFile {
				files = append(files, journalFile{m.Case, f.Modified})
			}
		}
	}
	return newestCase(files, func(name string) Case {
		b, _ := client.GetCase(ctx, name, casefile.JournalFile)
		journal, _ := casefile.ParseJournal(b)
		return caseOf(name, journal, locked[name] && !casefile.Ended(journal))
	})
}
