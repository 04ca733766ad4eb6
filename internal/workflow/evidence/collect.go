// Package evidence collects logs and configuration from the hosts into a case, and packs them into
// an archive that is safe to share.
package evidence

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// evidenceTimeout is how long each host has to return its evidence.
const evidenceTimeout = 20 * time.Second

// Collect fetches evidence from all hosts concurrently. An unreachable host is recorded in
// the case and is not an error.
func Collect(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory) error {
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
