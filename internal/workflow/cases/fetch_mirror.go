package cases

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/workflow"
)

// fetchCase copies a case's mirror from a host into the cases directory.
func fetchCase(ctx context.Context, w *workflow.Workflow, from, name string) error {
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
			return i18n.WithHint(err, "`salvor cases` lists the mirrors on each host")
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
		return i18n.WithHint(errors.Join(i18n.Errorf("case directory %s: %w", final, fs.ErrExist), err), "the case already exists locally: run `salvor resume %s` without --from", name)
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

// partialCasePrefix starts the name of a case directory that is still being fetched.
const partialCasePrefix = ".fetching-"
