package local

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// maxBackoff exceeds the kubelet's longest pause before it restarts a container.
const maxBackoff = 6 * time.Minute

// withErrors adds a program's last errors. It ignores an exit whose cause may be gone, because the
// program has run on since, or its files have changed.
func (h localHost) withErrors(ctx context.Context, p cluster.Program) cluster.Program {
	var e logscan.Errors
	switch {
	case p.Unit != "":
		log, _ := node.Journal(ctx, "--unit="+p.Unit, "--lines=1000") // the log facts report a failure
		e = logscan.LastErrors(log, time.Now())
		p.Fatal = e.Ended && p.State != "inactive" || p.Running() && time.Since(p.Since) < chain.CrashTime
	case p.Manifest != "":
		e = h.podErrors(p)
		p.Fatal = e.Ended && time.Since(e.FatalAt) < maxBackoff
	}
	changedSince := func(f setup.Item) bool { return !f.Absent && f.Changed.After(e.FatalAt.Add(time.Second)) }
	p.Fatal, p.Errors = p.Fatal && e.Fatal != "" && !slices.ContainsFunc(h.setup().Files(p), changedSince), nil
	if p.Fatal {
		p.Errors = append([]string{e.Fatal}, e.Recent...)
	} else if p.Running() && !e.Ended {
		p.Errors = e.Recent
	}
	if p.Manifest != "" && !p.Running() {
		return h.withRefusal(ctx, p, e.FatalAt)
	}
	return p
}

// withRefusal asks the kubelet why a static pod is absent. Only errors since the pod's last exit and the
// last change to its files count, and only if the kubelet still repeats them.
func (h localHost) withRefusal(ctx context.Context, p cluster.Program, lastExit time.Time) cluster.Program {
	const longestRetry = 150 * time.Second // for a volume, the kubelet waits up to two minutes
	times := []time.Time{time.Now().Add(-maxBackoff), lastExit}
	for _, f := range h.setup().Files(p) {
		if !f.Absent {
			times = append(times, f.Changed)
		}
	}
	n, _ := h.cfg.Node(h.host)
	r := node.PodErrors(ctx, n.Unit(), p.Name, slices.MaxFunc(times, time.Time.Compare))
	if r.Count > 1 && time.Since(r.Last) < longestRetry {
		p.Refused, p.Fatal, p.Errors = true, false, []string{r.Message}
	}
	return p
}

// podErrors reads the newest log of a static pod. While the container is starting again, it reads the one before.
func (h localHost) podErrors(p cluster.Program) logscan.Errors {
	logs := h.glob(node.PodLogPattern(p.Name))
	written := func(path string) time.Time { return h.setup().File(node.Resolve(path)).Changed }
	slices.SortFunc(logs, func(a, b string) int { return written(b).Compare(written(a)) })
	read := func(i int) logscan.Errors {
		if i >= len(logs) {
			return logscan.Errors{}
		}
		b, _ := node.Tail(logs[i], 0, scanTail) // the log facts report a failure
		return logscan.LastErrors(cri.NormalizeLog(b), time.Now())
	}
	const etcdTimeout = 25 * time.Second // an API server exits by then if it cannot reach etcd
	newest := read(0)
	if !newest.Ended && p.Running() && time.Since(p.Since) < etcdTimeout {
		if previous := read(1); previous.Ended {
			return previous
		}
	}
	return newest
}
