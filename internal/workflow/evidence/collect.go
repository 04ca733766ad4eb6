// Package evidence collects logs and configuration from the hosts into a case, and packs them into
// an archive that is safe to share.
package evidence

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/node"
)

const (
	evidenceTimeout = 20 * time.Second
	// interruptGrace is how long the hosts still get to send their journals after an interrupt.
	interruptGrace = 2 * time.Second
	// maxWorkerJournals is how many workers' journals are in memory at once. Each can take megabytes.
	maxWorkerJournals = 32
	// workerJournalLines is how many lines of each journal are saved from all workers together.
	workerJournalLines = 100_000
)

// Collection gathers the evidence of one case. Call Start before the observation, Preserve before
// any change, SaveJournals during the repair, and Complete after it.
type Collection struct {
	cancel   context.CancelFunc
	fetching sync.WaitGroup
	early    map[string]*response

	// Preserve sets these.
	caseDir   casefile.Directory
	cfg       cluster.Config
	responded []*rpc.Host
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
	var files []local.EvidenceFile
	for i, r := range wait.Parallel(hosts, func(h *rpc.Host) response { return c.fetch(ctx, h, facts) }) {
		if r.err == nil {
			c.responded = append(c.responded, hosts[i])
		}
		files = append(files, r.caseFiles(hosts[i].Name, "-missing.txt")...)
	}
	clear(c.early)
	return writeInitial(caseDir, files)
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

// SaveJournals writes each host's systemd journals as they arrive, and continues for interruptGrace
// after ctx is canceled. Control plane hosts do not wait for workers.
func (c *Collection) SaveJournals(ctx context.Context) error {
	detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), evidenceTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(interruptGrace, cancel) })
	defer stop()
	slots := make(chan struct{}, maxWorkerJournals)
	err := cmp.Or(wait.Parallel(c.responded, func(h *rpc.Host) error {
		lines := node.JournalLines
		if !c.cfg.IsControlPlane(h.Name) {
			lines = min(lines, workerJournalLines/len(c.responded))
			slots <- struct{}{}
			defer func() { <-slots }()
		}
		files, err := h.Journals(detached, c.cfg, lines)
		return writeFiles(c.caseDir, response{files, err}.caseFiles(h.Name, "/journals-missing.txt"))
	})...)
	return freeSpaceAfter(err, c.caseDir)
}
