// Package evidence collects logs and configuration from the hosts into a case, and packs them into
// an archive that is safe to share.
package evidence

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

const (
	evidenceTimeout = 20 * time.Second
	// interruptGrace is how long the hosts still get to send their journals after an interrupt.
	interruptGrace = 2 * time.Second
)

// Collection gathers the evidence of one case. Call Start before the observation, Preserve before
// any change, and then Complete, which may run concurrently with the repair.
type Collection struct {
	cancel   context.CancelFunc
	fetching sync.WaitGroup
	early    map[string]*response

	// Preserve sets these.
	caseDir   casefile.Directory
	cfg       cluster.Config
	responded []*rpc.Host
	files     []local.EvidenceFile
}

type response struct {
	files []local.EvidenceFile
	err   error
}

// Start begins to fetch what a repair could destroy, and writes nothing. It leaves two kinds of
// hosts to Preserve: those that are not connected, because dialing would hold up their observation,
// and those with assumed settings, which the observation may correct. The caller must call Close.
func Start(ctx context.Context, fleet *rpc.Fleet) *Collection {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	c, cfg := &Collection{cancel: cancel, early: map[string]*response{}}, fleet.Config
	for _, h := range fleet.Hosts() {
		if h.Connected() && !h.Assumed {
			r := &response{}
			c.early[h.Name] = r
			c.fetching.Go(func() { r.files, r.err = h.Evidence(ctx, cfg) })
		}
	}
	return c
}

// Close ends the requests that Start made.
func (c *Collection) Close() {
	c.cancel()
	c.fetching.Wait()
}

// Preserve durably stores what a repair could destroy, for all hosts that are now in the fleet.
// An unreachable host is recorded in the case and is not an error.
func (c *Collection) Preserve(ctx context.Context, fleet *rpc.Fleet, facts cluster.Facts, caseDir casefile.Directory) error {
	c.fetching.Wait()
	c.caseDir, c.cfg = caseDir, fleet.Config
	hosts := fleet.Hosts()
	for i, r := range wait.Parallel(hosts, func(h *rpc.Host) response { return c.fetch(ctx, h, facts) }) {
		if r.err == nil {
			c.responded = append(c.responded, hosts[i])
		}
		c.files = append(c.files, r.caseFiles(hosts[i].Name, "-missing.txt")...)
	}
	return writeInitial(caseDir, c.files)
}

// fetch returns a host's response to Start, or else asks it now. It does not wait a second time for
// a host that has timed out or could not be reached.
func (c *Collection) fetch(ctx context.Context, h *rpc.Host, facts cluster.Facts) response {
	if r := c.early[h.Name]; r != nil && (r.err == nil || errors.Is(r.err, context.DeadlineExceeded)) {
		return *r
	}
	if seen, ok := facts.Host(h.Name); ok && !seen.Reached.OK && !h.Connected() {
		return response{err: seen.Reached.Explain().Err()}
	}
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	files, err := h.Evidence(ctx, c.cfg)
	return response{files, err}
}

// Complete fetches the journals, and writes the evidence directory and PackFile, even if ctx is
// canceled. If it fails, the case still has what Preserve stored.
func (c *Collection) Complete(ctx context.Context) error {
	if err := writeFiles(c.caseDir, slices.Concat(c.files, c.journals(ctx))); err != nil {
		return err
	}
	if err := Pack(c.caseDir, c.caseDir.Path(PackFile)); err != nil {
		return errors.Join(err, c.caseDir.WriteBytes("evidence/pack-missing.txt", []byte(err.Error()+"\n")))
	}
	return os.Remove(c.caseDir.Path(initialFile))
}

func (c *Collection) journals(ctx context.Context) []local.EvidenceFile {
	detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), evidenceTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(interruptGrace, cancel) })
	defer stop()
	return slices.Concat(wait.Parallel(c.responded, func(h *rpc.Host) []local.EvidenceFile {
		files, err := h.Journals(detached, c.cfg)
		return response{files, err}.caseFiles(h.Name, "/journals-missing.txt")
	})...)
}
