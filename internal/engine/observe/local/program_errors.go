package local

import (
	"cmp"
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
	case p.Crashes > 0:
		return p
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
	n, _ := h.cfg.Node(h.host)
	r := node.PodErrors(ctx, n.Unit(), p.Name, h.evidenceStart(p, lastExit))
	if r.Count > 1 && time.Since(r.Last) < longestRetry {
		p.Refused, p.Fatal, p.Errors = true, false, []string{r.Message}
	}
	return p
}

// evidenceStart returns the time before which a program's errors may have had a cause that is gone.
func (h localHost) evidenceStart(p cluster.Program, notBefore time.Time) time.Time {
	times := []time.Time{time.Now().Add(-maxBackoff), notBefore}
	for _, f := range h.setup().Files(p) {
		if !f.Absent {
			times = append(times, f.Changed)
		}
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// trialTime is how long after its start a program may turn out to be in a crash loop.
const trialTime = 3 * time.Minute

// withCrashes notices a program that is running only until its next crash.
func (h localHost) withCrashes(ctx context.Context, p cluster.Program, f cluster.HostFacts) cluster.Program {
	runs := slices.Concat(f.Node.Units.Value, f.Node.Containers.Value)
	i := slices.IndexFunc(runs, func(r cluster.Run) bool { return r.Component == p.Name && r.Restarts > 0 })
	if i < 0 || !p.Running() || time.Since(p.Since) > trialTime {
		return p
	}
	message, lasted := h.lastCrash(ctx, p, runs[i])
	if outlived := time.Since(p.Since) > lasted*3/2+2*time.Second; message != "" && !outlived {
		p.Crashes, p.Fatal, p.Errors = runs[i].Restarts, true, []string{message}
	}
	return p
}

// lastCrash returns the error with which a running program has last exited, and how long that run lasted. It returns
// nothing if the program was stopped, or was only waiting for another.
func (h localHost) lastCrash(ctx context.Context, p cluster.Program, run cluster.Run) (message string, lasted time.Duration) {
	since, end := h.evidenceStart(p, time.Time{}), run.Last.Value
	if p.Unit != "" {
		exits := node.UnitExits(ctx, p.Unit, since)
		if exits.Count < 2 || logscan.IsTemporary(p.Name, exits.Message) {
			return "", 0
		}
		return exits.Message, exits.Last.Sub(exits.First) / time.Duration(exits.Count-1)
	}
	bySignal := end.Exit > 128 && end.Exit != 255
	switch lasted = time.Duration(end.Seconds * float64(time.Second)); {
	case end.Started.Before(since) || end.Exit == 0 || lasted > trialTime:
		return "", 0
	case end.OutOfMemory():
		return end.Reason, lasted
	case bySignal:
		return "", 0
	}
	e := h.podLogErrors(p, 1, end.Ended)
	if message = cmp.Or(append([]string{e.Fatal}, e.Recent...)...); logscan.IsTemporary(p.Name, message) {
		return "", 0
	}
	return message, lasted
}

// podLogErrors reads the log of one run of a static pod. The newest is run 0.
func (h localHost) podLogErrors(p cluster.Program, run int, now time.Time) logscan.Errors {
	logs := h.glob(node.PodLogPattern(p.Name))
	if run >= len(logs) {
		return logscan.Errors{}
	}
	written := func(path string) time.Time { return h.setup().File(node.Resolve(path)).Changed }
	slices.SortFunc(logs, func(a, b string) int { return written(b).Compare(written(a)) })
	b, _ := node.Tail(logs[run], 0, scanTail) // the log facts report a failure
	return logscan.LastErrors(cri.NormalizeLog(b), now)
}

// podErrors reads the newest log of a static pod. While the container is starting again, it reads the one before.
func (h localHost) podErrors(p cluster.Program) logscan.Errors {
	const etcdTimeout = 25 * time.Second // an API server exits by then if it cannot reach etcd
	newest := h.podLogErrors(p, 0, time.Now())
	if !newest.Ended && p.Running() && time.Since(p.Since) < etcdTimeout {
		if previous := h.podLogErrors(p, 1, time.Now()); previous.Ended {
			return previous
		}
	}
	return newest
}
