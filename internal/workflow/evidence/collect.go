// Package evidence collects logs and configuration from the hosts into a case, and packs them into
// an archive that is safe to share.
package evidence

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

const evidenceTimeout = 20 * time.Second

// Collect fetches evidence from all hosts concurrently. An unreachable host is recorded in
// the case and is not an error.
func Collect(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory) error {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	return errors.Join(wait.Parallel(fleet.Hosts(), func(h *rpc.Host) error {
		files, err := h.Evidence(ctx, fleet.Config)
		return saveEvidence(caseDir, h.Name, files, err)
	})...)
}

const maxConcurrentWrites = 16

// saveEvidence stores one host's evidence, or the reason why it is missing. File names come from
// the host, so names that would escape its directory are skipped.
func saveEvidence(caseDir casefile.Directory, host string, files []local.EvidenceFile, fetchErr error) error {
	if fetchErr != nil {
		return caseDir.WriteBytes("evidence/"+host+"-missing.txt", []byte(fetchErr.Error()+"\n"))
	}
	// Concurrent writes share the file system's flushes.
	slots := make(chan struct{}, maxConcurrentWrites)
	return cmp.Or(wait.Parallel(files, func(f local.EvidenceFile) error {
		if !filepath.IsLocal(f.Name) {
			return nil
		}
		slots <- struct{}{}
		defer func() { <-slots }()
		return caseDir.WriteBytes("evidence/"+host+"/"+f.Name, f.Data)
	})...)
}
