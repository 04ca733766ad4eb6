// Package apiprobe checks, from an API server's own host, that it serves the same cluster as before a
// recovery: the same identity, objects, tokens and pods.
package apiprobe

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// Request specifies what to check on an API server.
type Request struct {
	// Source is the path of a snapshot of the recovered data on this host. It is empty if there is none.
	Source string `json:"source,omitempty"`
	// Summarized is true if Source is instead where a seed was built. The build has kept a Summary.
	Summarized bool `json:"summarized,omitempty"`
	// Before is when the recovery began. Only tokens older than that are tested.
	Before time.Time `json:"before"`
	// WatchFrom is a revision from before the recovery. If it is 0, no watch is tested.
	WatchFrom int64 `json:"watchFrom,omitempty"`
	// KeptServing is true if the cluster kept serving after the source was taken, so objects in the source
	// may have been deleted since.
	KeptServing bool `json:"living,omitempty"`
	// Pods also requests the pod check. One API server is enough, because all report the same pods.
	Pods bool `json:"pods,omitempty"`
	// AwaitPods delays the answer to a failed pod check until the pods are ready, for at most this long.
	AwaitPods time.Duration `json:"awaitPods,omitempty"`
	// ProbedNodes are the nodes that get this request, and so probe their own static pods. Those are not awaited.
	ProbedNodes []string `json:"probedNodes,omitempty"`
	// Excused lists pods that are treated as not ready before the recovery.
	Excused []string `json:"excused,omitempty"`
}

// Answer holds the results.
type Answer struct {
	// Ready is false if the API server is not ready, with the failing checks in Why.
	Ready cluster.Known[bool] `json:"ready"`
	// UID is the UID of kube-system in the API, and SourceUID is its UID in the source.
	UID       cluster.Known[string] `json:"uid"`
	SourceUID cluster.Known[string] `json:"sourceUID"`
	Compared
	// Token is the user that an old service account token authenticates as.
	Token cluster.Known[string] `json:"token"`
	// TooOld is true if a watch from before the recovery is rejected as too old.
	TooOld cluster.Known[bool] `json:"tooOld"`
	// Pods is the result of the pod check, if it was requested.
	Pods cluster.Known[Pods] `json:"pods"`
	// Probed lists the static pods on this host that are not marked ready yet, but have passed their probes.
	Probed []string `json:"probed,omitempty"`
}

// Probe runs the checks against this host's own API server. It changes nothing.
func Probe(ctx context.Context, n cluster.Node, r Request) (Answer, error) {
	c, err := client.ForNode(n)
	if err != nil {
		return Answer{}, err
	}
	defer c.Close()
	a := probeServer(ctx, c, r)
	if !a.Ready.Value {
		return a, nil
	}
	uid, names, ready, err := readSource(ctx, r) // no time limit, because it grows with the data
	if a.SourceUID = cluster.From(uid, err); err != nil {
		a.Objects = cluster.UnknownLike[int64](a.SourceUID)
	} else {
		a.Compared = compareObjects(ctx, c, names, r)
	}
	if r.Pods {
		for _, id := range r.Excused {
			delete(ready, id)
		}
		a.Pods = cluster.From(checkPods(ctx, c, ready, r))
	}
	a.Probed = probeStaticPods(ctx, c, n.NodeName())
	return a, nil
}

// requestsTimeout limits the API requests of one group of checks.
const requestsTimeout = 30 * time.Second

// probeServer runs the checks that need no source.
func probeServer(ctx context.Context, c *client.Client, r Request) (a Answer) {
	ctx, cancel := context.WithTimeout(ctx, requestsTimeout)
	defer cancel()
	if err := c.Ready(ctx); err != nil {
		a.Ready = cluster.Known[bool]{OK: true, Why: err.Error(), WhyText: i18n.ErrorText(err)}
		return a
	}
	a.Ready = cluster.Is(true)
	a.UID = cluster.From(c.SystemUID(ctx))
	a.Token = cluster.From(tryOldToken(ctx, c, r.Before))
	if r.WatchFrom > 0 {
		a.TooOld = cluster.From(c.WatchTooOld(ctx, r.WatchFrom))
	}
	return a
}

// tryOldToken authenticates with a token that this host's kubelet gave to a pod before the
// recovery, and returns the user name. The token is sent only to the host's own API server.
func tryOldToken(ctx context.Context, c *client.Client, before time.Time) (string, error) {
	files, err := filepath.Glob("/var/lib/kubelet/pods/*/volumes/kubernetes.io~projected/*/token")
	if err != nil {
		return "", err
	}
	modified := map[string]time.Time{}
	for _, f := range files {
		if info, err := os.Stat(f); err == nil && info.ModTime().Before(before) {
			modified[f] = info.ModTime()
		}
	}
	old := slices.SortedFunc(maps.Keys(modified), func(a, b string) int { return modified[b].Compare(modified[a]) }) // newest first
	lastErr := i18n.Errorf("no pod on this host has a token from before the recovery")
	for _, f := range old[:min(3, len(old))] {
		b, err := os.ReadFile(f)
		if err != nil {
			continue
		}
		user, err := c.WithToken(strings.TrimSpace(string(b))).Whoami(ctx)
		if err == nil {
			return user, nil
		}
		lastErr = err
	}
	return "", lastErr
}
