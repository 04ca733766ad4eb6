package workflow

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// CaseToResume gives the case that is meant, fetched from a host's mirror where it is not
// here. Without a name it is the one that was interrupted; from is the host whose mirror
// is wanted.
func (w *Workflow) CaseToResume(ctx context.Context, name, from string) (string, error) {
	var err error
	switch _, missing := w.OpenCase(name); {
	case name == "" && from != "":
		return "", UsageError{i18n.Errorf("--from needs the name of a case: `salvor cases` lists them")}
	case name == "":
		name, from, err = w.interruptedCase(ctx)
	case from == "" && errors.Is(missing, fs.ErrNotExist) && filepath.Base(name) == name:
		if _, from, err = w.mirroredCase(ctx, name); err != nil {
			return "", errors.Join(missing, err)
		}
	}
	if err != nil || from == "" {
		return name, err
	}
	w.tell("case %s: taken from the mirror on %s", name, from)
	return name, w.fetchCase(ctx, from, name)
}

// CatchUp takes the longest journal of the case that any host keeps: the one at
// hand may be a mirror that missed the last lines, or nearly all.
func CatchUp(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder, p plan.Plan) error {
	path := folder.Path(casefile.JournalFile)
	own, err := casefile.ReadJournal(path)
	if err != nil {
		return err
	}
	longest, best := lastSeq(own), []byte(nil)
	for _, b := range journalsOf(ctx, fleet, folder.Name(), p.Hosts()) {
		entries, err := casefile.ParseJournal(b)
		if err == nil && lastSeq(entries) > longest && entries[0].Plan == p.ID {
			longest, best = lastSeq(entries), b
		}
	}
	if best == nil {
		return nil
	}
	return folder.WriteBytes(casefile.JournalFile, best)
}

// journalsOf gives the journal that each host keeps of a case, asked at the same
// time; nil of one that keeps none or cannot be reached: the run itself says so.
func journalsOf(ctx context.Context, fleet *rpc.Fleet, name string, hosts []string) [][]byte {
	out := make([][]byte, len(hosts))
	var wg sync.WaitGroup
	for i, host := range hosts {
		wg.Go(func() {
			h, err := fleet.Host(host)
			if err != nil {
				return
			}
			client, err := h.Client(ctx)
			if err != nil {
				return
			}
			if b, err := client.GetCase(ctx, name, casefile.JournalFile); err == nil {
				out[i] = b
			}
		})
	}
	wg.Wait()
	return out
}

func lastSeq(entries []casefile.Entry) int64 {
	if len(entries) == 0 {
		return 0
	}
	return entries[len(entries)-1].Seq
}
