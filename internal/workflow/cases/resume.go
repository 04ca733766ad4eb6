package cases

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// ToResume returns the name of the case to resume. An empty name selects the interrupted case. from selects
// the host whose mirror is fetched.
func ToResume(ctx context.Context, w *workflow.Workflow, name, from string) (string, error) {
	var err error
	switch {
	case name == "" && from != "":
		return "", workflow.Usage(i18n.Errorf("--mirror needs the name of a case: `salvor case list` lists them"))
	case name == "":
		name, from, err = interruptedCase(ctx, w)
		if _, missing := Open(w, name); missing == nil { // a local case that restores into another cluster
			from = ""
		}
	}
	if err != nil || from == "" {
		return name, err
	}
	return name, fetchCaseMirror(ctx, w, from, name)
}

// Fetch stores a case that only the hosts have in the cases directory. It does nothing for any other name.
func Fetch(ctx context.Context, w *workflow.Workflow, name string) error {
	if _, err := Open(w, name); !errors.Is(err, fs.ErrNotExist) || filepath.Base(name) != name {
		return nil
	}
	lines, _ := mirroredCases(ctx, w) // the caller then reports that the case does not exist
	for _, l := range lines {
		if l.Name == name && l.State != stateSeen {
			return fetchCaseMirror(ctx, w, l.fullestMirror, name)
		}
	}
	return nil
}

// SyncJournal replaces the local journal with the longest one that any host has for the case. The
// local one may come from a mirror that missed some, or nearly all, of the entries.
func SyncJournal(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan) error {
	path := caseDir.Path(casefile.JournalFile)
	own, err := casefile.ReadJournal(path)
	if err != nil {
		return err
	}
	longest, best := lastSeq(own), []byte(nil)
	for _, b := range journalsOf(ctx, fleet, caseDir.Name(), p.Hosts()) {
		entries, err := casefile.ParseJournal(b)
		if err == nil && lastSeq(entries) > longest && entries[0].Plan == p.ID {
			longest, best = lastSeq(entries), b
		}
	}
	if best == nil {
		return nil
	}
	return caseDir.WriteBytes(casefile.JournalFile, best)
}

// journalsOf fetches a case's journal from each host concurrently. The entry is nil for a host that
// has none or is unreachable. The run itself reports unreachable hosts.
func journalsOf(ctx context.Context, fleet *rpc.Fleet, name string, hosts []string) [][]byte {
	return wait.Parallel(hosts, func(host string) []byte {
		if client, err := fleet.Client(ctx, host); err == nil {
			if b, err := client.GetCase(ctx, name, casefile.JournalFile); err == nil {
				return b
			}
		}
		return nil
	})
}

func lastSeq(entries []casefile.Entry) int64 {
	if len(entries) == 0 {
		return 0
	}
	return entries[len(entries)-1].Seq
}

func fetchCaseMirror(ctx context.Context, w *workflow.Workflow, from, name string) error {
	w.Progress.Print("case %s: using the mirror on %s", name, from)
	fleet, err := configuredFleet(w)
	if err != nil {
		return err
	}
	defer fleet.Close()
	if _, err := fleet.Host(from); err != nil {
		return workflow.Usage(err)
	}
	docs, err := workflow.ReadMirror(ctx, fleet, from, filepath.Base(name))
	if err != nil {
		return err
	}
	return w.SaveMirror(filepath.Base(name), docs)
}
