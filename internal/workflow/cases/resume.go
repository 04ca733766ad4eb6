package cases

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
)

// ToResume returns the name of the case to resume, and fetches it from a host's mirror if it is
// not stored locally. An empty name selects the interrupted case. from selects the host.
func ToResume(ctx context.Context, w *workflow.Workflow, name, from string) (string, error) {
	var err error
	_, openErr := Open(w, name)
	switch {
	case name == "" && from != "":
		return "", workflow.Usage(i18n.Errorf("--mirror needs the name of a case: `salvor case list` lists them"))
	case name == "":
		name, from, err = interruptedCase(ctx, w)
	case from == "" && errors.Is(openErr, fs.ErrNotExist) && filepath.Base(name) == name:
		if _, from, err = mirroredCase(ctx, w, name); err != nil {
			return "", errors.Join(openErr, err)
		}
	}
	if err != nil || from == "" {
		return name, err
	}
	w.Progress.Print("case %s: using the mirror on %s", name, from)
	return name, fetchCaseMirror(ctx, w, from, name)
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
	fleet, err := configuredFleet(w)
	if err != nil {
		return err
	}
	defer fleet.Close()
	h, err := fleet.Host(from)
	if err != nil {
		return workflow.Usage(err)
	}
	client, err := h.Client(ctx)
	if err != nil {
		return err
	}
	name, docs := filepath.Base(name), map[string][]byte{}
	for _, doc := range []string{casefile.PlanFile, casefile.JournalFile, casefile.FormatFile, casefile.FactsFile, casefile.DiagnosisFile} {
		b, err := client.GetCase(ctx, name, doc)
		if errors.Is(err, fs.ErrNotExist) && docs[casefile.JournalFile] != nil {
			continue // the case of a task has no facts
		}
		if err != nil {
			return i18n.WithHint(err, "`salvor case list` lists the mirrors on each host")
		}
		docs[doc] = b
	}
	return saveMirror(w, name, docs)
}

// saveMirror creates a case directory from a mirror's documents. It is atomic, so an interrupted
// fetch can be repeated.
func saveMirror(w *workflow.Workflow, name string, docs map[string][]byte) error {
	final := filepath.Join(w.Cases, name)
	if _, err := os.Lstat(final); !errors.Is(err, fs.ErrNotExist) {
		return i18n.WithHint(errors.Join(i18n.Errorf("case directory %s: %w", final, fs.ErrExist), err), "the case already exists locally: run `salvor case resume %s` without --mirror", name)
	}
	caseDir, err := casefile.Create(w.Cases, partialCasePrefix+name+"-"+workflow.RandomHex(4))
	if err != nil {
		return err
	}
	for doc, b := range docs {
		if err := caseDir.WriteBytes(doc, b); err != nil {
			return err
		}
	}
	if err = os.Rename(caseDir.Dir, final); err == nil {
		err = durable.SyncDir(w.Cases)
	}
	if err != nil {
		return i18n.Errorf("save the mirror of case %s: %w", name, err)
	}
	return nil
}

const partialCasePrefix = ".fetching-"
