package workflow

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// BeginCase makes the case folder and preserves the evidence, before anything
// is done.
func (w *Workflow) BeginCase(ctx context.Context, fleet *rpc.Fleet, name string, s Seen) (casefile.Folder, error) {
	folder, err := w.writeSeen(name, s)
	if err != nil {
		return folder, err
	}
	if err := preserve(ctx, fleet, folder); err != nil {
		return folder, err
	}
	if err := Pack(folder, folder.Path(EvidencePack)); err != nil {
		// The files are there; that they are not in one is no reason to wait.
		return folder, folder.WriteBytes("evidence/pack-missing.txt", []byte(err.Error()+"\n"))
	}
	return folder, nil
}

// writeSeen writes what was seen into a case's folder, which is made if it is not
// there.
func (w *Workflow) writeSeen(name string, s Seen) (casefile.Folder, error) {
	folder, err := casefile.Create(w.Cases, name)
	if errors.Is(err, fs.ErrExist) {
		folder, err = casefile.Open(filepath.Join(w.Cases, name))
	}
	if err != nil {
		return folder, err
	}
	return folder, errors.Join(folder.Write(casefile.FactsFile, s.Facts), folder.Write(casefile.DiagnosisFile, s.Diagnosis))
}

// evidenceBudget is how long each host may take to hand its evidence over.
const evidenceBudget = 20 * time.Second

// preserve stores what every host can still show; all are asked at the same
// time. A host that cannot be asked is noted, never an error.
func preserve(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder) error {
	hosts := fleet.Hosts()
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, evidenceBudget)
			defer cancel()
			files, err := h.Evidence(ctx, fleet.Config)
			errs[i] = keep(folder, h.Name, files, err)
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// evidenceWriters is how many of a host's files are written at the same time.
const evidenceWriters = 16

// keep stores one host's evidence, or why there is none. A host names its
// files itself; a name that leads out of its folder is not followed.
func keep(folder casefile.Folder, host string, files []observe.EvidenceFile, missing error) error {
	if missing != nil {
		return folder.WriteBytes("evidence/"+host+"-missing.txt", []byte(missing.Error()+"\n"))
	}
	// Side by side, the files share the file system's flushes.
	errs := make([]error, len(files))
	slots := make(chan struct{}, evidenceWriters)
	var wg sync.WaitGroup
	for i, f := range files {
		if !filepath.IsLocal(f.Name) {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			errs[i] = folder.WriteBytes("evidence/"+host+"/"+f.Name, f.Data)
			<-slots
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}
