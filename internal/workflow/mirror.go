package workflow

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// PartialCasePrefix begins the name of a case directory whose fetch has not finished.
const PartialCasePrefix = ".fetching-"

// ReadMirror reads the documents of a case from a host.
func ReadMirror(ctx context.Context, fleet *rpc.Fleet, host, name string) (casefile.Documents, error) {
	client, err := fleet.Client(ctx, host)
	if err != nil {
		return nil, err
	}
	docs := casefile.Documents{}
	for _, doc := range []string{casefile.PlanFile, casefile.JournalFile, casefile.FormatFile, casefile.FactsFile, casefile.DiagnosisFile, casefile.VerdictFile} {
		b, err := client.GetCase(ctx, name, doc)
		if errors.Is(err, fs.ErrNotExist) && docs[casefile.JournalFile] != nil {
			continue // the case of a task has no facts, and only a verified rebuild has a verdict
		}
		if err != nil {
			return nil, i18n.WithHint(err, "`salvor case list` lists the mirrors on each host")
		}
		docs[doc] = b
	}
	return docs, nil
}

// mirrorVerdict tells the members' hosts how a rebuild has ended. If one misses it, a later plan that reads
// its mirror only repeats this case's loss.
func mirrorVerdict(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan) {
	verdict, err := os.ReadFile(caseDir.Path(casefile.VerdictFile))
	if err != nil || p.Expect.BuiltBy == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	wait.Parallel(slices.Compact(p.HostsWithReplacedData()), func(host string) error {
		client, err := fleet.Client(ctx, host)
		if err != nil {
			return err
		}
		return client.PutCase(ctx, caseDir.Name(), casefile.VerdictFile, verdict)
	})
}

// SaveMirror creates a case directory from a mirror's documents. It is atomic, so an interrupted
// fetch can be repeated.
func (w *Workflow) SaveMirror(name string, docs casefile.Documents) error {
	final := filepath.Join(w.Cases, name)
	if _, err := os.Lstat(final); !errors.Is(err, fs.ErrNotExist) {
		return i18n.WithHint(errors.Join(i18n.Errorf("case directory %s: %w", final, fs.ErrExist), err), "the case already exists locally: run `salvor case resume %s` without --mirror", name)
	}
	caseDir, err := casefile.Create(w.Cases, PartialCasePrefix+name+"-"+RandomHex(4))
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
