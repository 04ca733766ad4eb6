package cases

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Mirrors is what the hosts add to the local cases.
type Mirrors struct {
	Cases []Status
	// Unreachable has an error for each host that could not be queried.
	Unreachable []error
	// Managed is true for a managed cluster, whose only mirror is on this machine.
	Managed bool
}

// mirrorCopy is the mirror of a case that has the longest journal.
type mirrorCopy struct {
	host        string
	client      *transport.Client
	journalSize int64
	// locks holds the time since which each host has been locked for the case, if it is.
	locks []time.Time
}

// Mirrored is like Local for the cases that were run or resumed on another machine. It downloads
// only the mirrors whose journal is longer than the local one.
func Mirrored(ctx context.Context, w *workflow.Workflow, name string) (Mirrors, error) {
	fleet, err := mirrorFleet(w)
	if err != nil {
		return Mirrors{}, err
	}
	defer fleet.Close()
	listCtx, cancel := timelimit.WithTimeout(ctx, w.ObserveTimeout())
	defer cancel()
	copies, unreachable := longestMirrors(listCtx, fleet)
	m := Mirrors{Unreachable: unreachable, Managed: fleet.Config.Managed != nil}
	for _, found := range slices.Backward(slices.Sorted(maps.Keys(copies))) {
		c := copies[found]
		tooOld := len(m.Cases) >= MaxWatched && len(c.locks) == 0
		if tooOld || c.journalSize == 0 || transport.ValidName(found) != nil || !isSelected(found, name, fleet.Config) {
			continue
		}
		if own, err := os.Stat(filepath.Join(w.Cases, found, casefile.JournalFile)); err == nil && own.Size() >= c.journalSize {
			continue
		}
		// Another machine may reach the hosts by other addresses, so those are not compared. Only
		// managed clusters share a host.
		s := c.read(ctx, found, w.ObserveTimeout())
		if fleet.Config.Managed == nil || s.belongsTo(fleet.Config) {
			m.Cases = append(m.Cases, s)
		}
	}
	return m, nil
}

func longestMirrors(ctx context.Context, fleet *rpc.Fleet) (copies map[string]mirrorCopy, unreachable []error) {
	type listing struct {
		host   string
		client *transport.Client
		cases  []transport.CaseInfo
		err    error
	}
	copies = map[string]mirrorCopy{}
	for _, l := range wait.Parallel(fleet.Hosts(), func(h *rpc.Host) listing {
		client, all, err := listMirrors(ctx, h)
		return listing{h.Name, client, all, err}
	}) {
		if l.err != nil {
			unreachable = append(unreachable, l.err)
		}
		for _, info := range l.cases {
			c := copies[info.Case]
			if !info.LockedSince.IsZero() {
				c.locks = append(c.locks, info.LockedSince)
			}
			for _, f := range info.Files {
				if f.Name == casefile.JournalFile && f.Size > c.journalSize {
					c.host, c.client, c.journalSize = l.host, l.client, f.Size
				}
			}
			copies[info.Case] = c
		}
	}
	return copies, unreachable
}

// mirrorFleet returns the hosts to watch: those of the members, and only a few of a large cluster's
// others, because a recovery keeps no mirrors on workers.
func mirrorFleet(w *workflow.Workflow) (*rpc.Fleet, error) {
	const maxOthers = 5
	cfg, err := w.Config()
	if err != nil {
		return nil, err
	}
	var ofMembers, others []cluster.Host
	for _, h := range cfg.Hosts {
		h.Agent = "" // agents do not serve mirrors, so this needs SSH
		switch {
		case h.Gone:
		case slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return m.Host == h.Name }):
			ofMembers = append(ofMembers, h)
		case len(others) < maxOthers:
			others = append(others, h)
		}
	}
	cfg.Hosts = append(ofMembers, others...)
	return w.Fleet(cfg)
}

func (c mirrorCopy) read(ctx context.Context, name string, timeout time.Duration) Status {
	ctx, cancel := timelimit.WithTimeout(ctx, timeout)
	defer cancel()
	s := Status{Mirror: c.host}
	s.Case, s.Err = readMirror(ctx, c.client, name)
	// A process that has journaled nothing since it took the lock is not running this case. It may
	// be rolling it back.
	s.Running = slices.ContainsFunc(c.locks, s.LastEntry().At.After)
	return s
}

// readMirror reads the plan and the journal of a case from a host. After an error, it returns the
// part that it has read.
func readMirror(ctx context.Context, client *transport.Client, name string) (casefile.Case, error) {
	c := casefile.Case{Name: name}
	b, err := client.GetCase(ctx, name, casefile.PlanFile)
	if err == nil {
		err = json.Unmarshal(b, &c.Plan)
	}
	if err != nil {
		return casefile.Case{Name: name}, err
	}
	if b, err = client.GetCase(ctx, name, casefile.JournalFile); err == nil {
		c.Journal, err = casefile.ParseJournal(b)
	}
	return c, err
}
