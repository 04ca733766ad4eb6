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
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// BeginCase creates the case directory and collects the evidence, before anything is changed.
func (w *Workflow) BeginCase(ctx context.Context, fleet *rpc.Fleet, name string, s Observation) (casefile.Directory, error) {
	caseDir, err := w.saveObservation(name, s)
	if err != nil {
		return caseDir, err
	}
	if err := collectEvidence(ctx, fleet, caseDir); err != nil {
		return caseDir, err
	}
	if err := Pack(caseDir, caseDir.Path(EvidencePack)); err != nil {
		// The files exist, so failing to archive them must not delay the recovery.
		return caseDir, caseDir.WriteBytes("evidence/pack-missing.txt", []byte(err.Error()+"\n"))
	}
	return caseDir, nil
}

// saveObservation writes the facts and the diagnosis to a case directory, creating it if needed.
func (w *Workflow) saveObservation(name string, s Observation) (casefile.Directory, error) {
	caseDir, err := casefile.Create(w.Cases, name)
	if errors.Is(err, fs.ErrExist) {
		caseDir, err = casefile.Open(filepath.Join(w.Cases, name))
	}
	if err != nil {
		return caseDir, err
	}
	return caseDir, errors.Join(caseDir.Write(casefile.FactsFile, s.Facts), caseDir.Write(casefile.DiagnosisFile, s.Diagnosis))
}

// evidenceTimeout is how long each host has to return its evidence.
const evidenceTimeout = 20 * time.Second

// collectEvidence fetches evidence from all hosts concurrently. An unreachable host is recorded in
// the case and is not an error.
func collectEvidence(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory) error {
	hosts := fleet.Hosts()
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
			defer cancel()
			files, err := h.Evidence(ctx, fleet.Config)
			errs[i] = saveEvidence(caseDir, h.Name, files, err)
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// evidenceWriters is how many of a host's files are written at the same time.
const evidenceWriters = 16

// saveEvidence stores one host's evidence, or the reason why it is missing. File names come from
// the host, so names that would escape its directory are skipped.
func saveEvidence(caseDir casefile.Directory, host string, files []local.EvidenceFile, missing error) error {
	if missing != nil {
		return caseDir.WriteBytes("evidence/"+host+"-missing.txt", []byte(missing.Error()+"\n"))
	}
	// Concurrent writes share the file system's flushes.
	errs := make([]error, len(files))
	slots := make(chan struct{}, evidenceWriters)
	var wg sync.WaitGroup
	for i, f := range files {
		if !filepath.IsLocal(f.Name) {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			errs[i] = caseDir.WriteBytes("evidence/"+host+"/"+f.Name, f.Data)
			<-slots
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}
