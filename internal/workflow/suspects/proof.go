package suspects

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// The functions in this file decide whether a link has worked with a change.

const (
	// effectTime is how long a change can take to affect a link, and rolloutTime how long older pods can hide it.
	effectTime, rolloutTime = 30 * time.Second, time.Minute
	// provenAfter is how long a pod must have been ready to speak for a change, if nothing has watched the link.
	provenAfter = time.Hour
)

// lastWorked returns when an agent last saw the link work on a node where it now fails, or the zero time. Other nodes
// prove nothing, because a change can break a link for some nodes only.
func (q Question) lastWorked() time.Time { return q.lastNoted(q.Link.Name) }

// lastNoted returns the latest entry of a name among the notes of those agents.
func (q Question) lastNoted(name cluster.LinkName) (at time.Time) {
	fails := func(l chain.Link) bool {
		return l.Name == q.Link.Name && (l.State == chain.Broken || l.State == chain.Blocked)
	}
	for _, n := range q.Chain {
		if h, found := q.Facts.Host(n.Host); found && slices.ContainsFunc(n.Links, fails) {
			at = later(at, h.Node.Setup.Value.Worked[name])
		}
	}
	return at
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// hasWorkedWith reports whether the link has worked since a change took effect: at once, or when its pods were started.
func (d *dependencies) hasWorkedWith(c changes.Change) bool {
	id := c.Object.ID()
	removesBackend := c.Action == changes.Deleted && d.backends[id]
	if removesBackend || c.Object.Is("/Service", apiServiceKind) || d.bystanders[id] && !c.Object.Is("/Node") {
		return d.worked.Sub(c.At) > effectTime
	}
	// A workload's own change has no users, and rightly so: a rollout that is stuck still starts pods of the earlier template.
	isReadByBackends := len(d.users[id]) > 0 && !slices.ContainsFunc(d.users[id], func(w worklist.Ref) bool { return !d.backends[w.ID()] })
	return isReadByBackends && !d.rejects[id] && !d.bystanders[id] && d.podsStarted.Sub(c.At) > effectTime
}

// isLikely reports whether a hypothesis is worth an undo. Without an error that points at it, no pod must have worked
// with it. Otherwise the restart that follows the undo could cure the link, and a good change would stay undone.
// An error about a dependency outweighs such a pod, because a Service proxy is ready whether or not it works.
func (f *finder) isLikely(h hypothesis, worksElsewhere bool, now time.Time) bool {
	readyBefore := later(now.Add(-provenAfter), f.worked.Add(-rolloutTime))
	return h.isBlamed && !h.isGuess || !worksElsewhere && !slices.ContainsFunc(h.workloads, func(w worklist.Ref) bool {
		return f.hasReadyPod(w, h.changes[0].At, readyBefore)
	})
}

// hasReadyPod reports whether a pod of a workload was started after one time, and has been ready since before another.
func (f *finder) hasReadyPod(workload worklist.Ref, startedAfter, readyBefore time.Time) bool {
	return startedAfter.Before(readyBefore) && slices.ContainsFunc(f.podsOf(workload), func(pod recreate.Object) bool {
		ready := edit.Get(pod.Body, "status", "conditions", "type=Ready")
		return timeOf(pod.Body, "status", "startTime").After(startedAfter) && edit.Text(ready, "status") == "True" && timeOf(ready, "lastTransitionTime").Before(readyBefore)
	})
}

func (f *finder) podsOf(workload worklist.Ref) (pods []recreate.Object) {
	for _, w := range f.list(workload) {
		for _, pod := range f.list(collection("", "Pod", w.Namespace)) {
			if hasLabels(pod.Body, edit.Map(w.Body, "spec", "selector", "matchLabels")) {
				pods = append(pods, pod)
			}
		}
	}
	return pods
}
