package workflow

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// fetchCase copies a case's mirror from a host into the cases folder.
func (w *Workflow) fetchCase(ctx context.Context, from, name string) error {
	cfg, err := w.Config()
	if err != nil {
		return err
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	h, err := fleet.Host(from)
	if err != nil {
		return UsageError{err}
	}
	return w.copyMirror(ctx, h, filepath.Base(name))
}

func (w *Workflow) copyMirror(ctx context.Context, h *rpc.Host, name string) error {
	client, err := h.Client(ctx)
	if err != nil {
		return err
	}
	docs := map[string][]byte{}
	for _, doc := range []string{casefile.PlanFile, casefile.JournalFile, casefile.FormatFile, casefile.FactsFile, casefile.DiagnosisFile} {
		b, err := client.GetCase(ctx, name, doc)
		if errors.Is(err, fs.ErrNotExist) && docs[casefile.JournalFile] != nil {
			continue // a task's case holds no facts
		}
		if err != nil {
			return i18n.WithHint(err, "`salvor cases` lists the mirrors that each host keeps")
		}
		docs[doc] = b
	}
	return w.keepMirror(name, docs)
}

// keepMirror makes a case folder of a mirror's documents. It appears whole or
// not at all, so that an interrupted fetch can be repeated.
func (w *Workflow) keepMirror(name string, docs map[string][]byte) error {
	final := filepath.Join(w.Cases, name)
	if _, err := os.Lstat(final); !errors.Is(err, fs.ErrNotExist) {
		return i18n.WithHint(errors.Join(i18n.Errorf("case folder %s: %w", final, fs.ErrExist), err), "that case is here already: `salvor resume %s` without --from", name)
	}
	random, err := randomHex(4)
	if err != nil {
		return err
	}
	folder, err := casefile.Create(w.Cases, fetching+name+"-"+random)
	if err != nil {
		return err
	}
	for doc, b := range docs {
		if err := folder.WriteBytes(doc, b); err != nil {
			return err
		}
	}
	if err := os.Rename(folder.Dir, final); err != nil {
		return i18n.Errorf("keep the mirror of case %s: %w", name, err)
	}
	parent, err := os.Open(w.Cases)
	if err != nil {
		return i18n.Errorf("keep the mirror of case %s: %w", name, err)
	}
	return errors.Join(parent.Sync(), parent.Close())
}

// fetching begins the name of a case folder that is not whole yet.
const fetching = ".fetching-"
