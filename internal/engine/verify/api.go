package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe/apiprobe"
)

// apiResult is the result of probing one API server.
type apiResult struct {
	node cluster.Node
	apiprobe.Answer
	err error
}

func (r *apiResult) isReady() bool {
	ready, known := r.Ready.Get()
	return r.err == nil && known && ready
}

// explainSkipped sets the reason for the checks that did not run because the API server was not ready.
func (r *apiResult) explainSkipped() {
	if r.isReady() {
		return
	}
	why := cluster.Unknown[string]("the API server is not ready or could not be queried")
	r.UID, r.Token = why, why
	r.Objects, r.TooOld, r.Pods = cluster.UnknownLike[int64](why), cluster.UnknownLike[bool](why), cluster.UnknownLike[apiprobe.Pods](why)
}

// api runs the Kubernetes checks. It returns nothing if the plan expects no API servers.
func (v verifier) api(ctx context.Context) []casefile.Check {
	if len(v.Plan.Expect.APIServers) == 0 {
		return nil
	}
	nodes := slices.DeleteFunc(v.Plan.Config.APIServers(), func(n cluster.Node) bool { return !slices.Contains(v.Plan.Expect.APIServers, n.API) })
	// The check of the endpoints covers an API server that cannot be queried.
	if slices.ContainsFunc(nodes, cluster.Node.HasAPIAccess) {
		nodes = slices.DeleteFunc(nodes, func(n cluster.Node) bool { return !n.HasAPIAccess() })
	}
	all := make([]apiResult, len(nodes))
	hasSource := max(0, slices.IndexFunc(nodes, func(n cluster.Node) bool { return v.apiRequest(n.Host).Summarized }))
	if len(nodes) > 0 { // the first one compares the pods
		nodes[0], nodes[hasSource] = nodes[hasSource], nodes[0]
	}
	var probed []string
	for _, n := range nodes {
		probed = append(probed, n.NodeName())
	}
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			all[i].node = n
			h, err := v.Fleet.Host(n.Host)
			if err == nil {
				r := v.apiRequest(n.Host)
				r.Pods = i == 0 // all API servers report the same pods
				r.AwaitPods, r.ProbedNodes = v.AwaitPods, probed
				all[i].Answer, err = h.ProbeAPI(ctx, v.Plan.Config, r)
			}
			all[i].err = err
			all[i].explainSkipped()
		})
	}
	wg.Wait()
	return slices.Concat([]casefile.Check{apiReady(all), apiIdentity(all), apiObjects(all), apiToken(all), v.apiWatch(all), v.controllers(), podsCheck(all)}, v.podChecks(), v.service(ctx, all))
}

// apiRequest returns what to check on a host. Its Source is the first snapshot that the plan has on that host.
func (v verifier) apiRequest(host string) apiprobe.Request {
	r := apiprobe.Request{WatchFrom: v.Plan.Expect.WatchRefusedFrom, Before: v.began(), KeptServing: v.Plan.Expect.BuiltBy == "", Excused: v.Plan.Expect.Excused}
	for _, s := range v.Plan.Steps {
		if s.Host != host || r.Source != "" {
			continue
		}
		switch a := s.Action.(type) {
		case action.BuildMember:
			if r.Source = a.Image; a.Seed != nil {
				r.Source, r.Summarized = a.Dir, true
			}
		case action.SaveSnapshot:
			r.Source = a.Out
		default:
		}
	}
	return r
}

// apiReady checks that every API server reports that it is ready.
func apiReady(all []apiResult) casefile.Check {
	var good []string
	for _, server := range all {
		switch ready, known := server.Ready.Get(); {
		case server.err != nil:
			return unknown("api-ready", about(server.node.Host, server.err))
		case !known:
			return unknown("api-ready", about(server.node.Host, server.Ready.Explain()))
		case !ready:
			return failed("api-ready", "verify.api-not-ready", "The API server %s is not ready: %s.", server.node.API, server.Ready.Explain())
		}
		good = append(good, server.node.Host)
	}
	return passed("api-ready", ofServers("ready", all...), "verify.api-ready", "Every API server is ready: %s.", strings.Join(good, ", "))
}

// apiIdentity checks that all API servers report the same kube-system UID, and that it matches the
// source's if that is known.
func apiIdentity(all []apiResult) casefile.Check {
	uids := map[string]bool{}
	uid, source := "", ""
	for _, server := range all {
		served, known := server.UID.Get()
		if !known {
			return unknown("api-identity", about(server.node.Host, server.UID.Explain()))
		}
		uid, uids[served] = served, true
		if expected, known := server.SourceUID.Get(); known {
			source = expected
		}
	}
	switch {
	case len(all) == 0:
		return unknown("api-identity", noAPIServerQueried)
	case len(uids) > 1 || source != "" && uid != source:
		return failed("api-identity", "verify.api-identity-differs",
			"The API servers do not all serve the expected cluster (distinct kube-system UIDs: %[1]s{; expected UID: %[2]s}).",
			fmt.Sprint(len(uids)), source)
	case source == "":
		return passed("api-identity", ofServers("uid", all...), "verify.api-identity-same", "All API servers report the same kube-system UID: %s.", uid)
	}
	return passed("api-identity", ofServers("uid", all...), "verify.api-identity", "kube-system is the same as before: UID %s.", uid)
}

// apiObjects checks that the API has the objects of the source: the same number of each kind, apart
// from those created since.
func apiObjects(all []apiResult) casefile.Check {
	why := noAPIServerQueried
	for _, server := range all {
		count, known := server.Objects.Get()
		if !known {
			why = server.Objects.Explain()
			continue
		}
		switch {
		case len(server.Missing) > 0:
			return failed("api-objects", "verify.api-objects-fewer",
				"Objects in the source are missing from the API: %s.", strings.Join(server.Missing, "; "))
		case len(server.Unexpected) > 0:
			return failed("api-objects", "verify.api-objects-strange",
				"The API has objects that predate the recovery but are not in the source: %s. It is serving different data.",
				strings.Join(server.Unexpected, "; "))
		case len(server.More)+len(server.Gone) > 0:
			return passed("api-objects", ofServers("objects", server), "verify.api-objects-since",
				"Object counts match the source for every stable kind (%d {object|objects}), with these exceptions. Created since the recovery began: %s. Deleted while the cluster was serving, or expired: %s.",
				count, orNone(server.More), orNone(server.Gone))
		}
		return passed("api-objects", ofServers("objects", server), "verify.api-objects",
			"Object counts match the source for every stable kind: %d (namespaces, configmaps, secrets, workloads, RBAC and similar). Pods, leases, events and endpoints change constantly and are not counted.",
			count)
	}
	return unchecked("api-objects", why)
}

func orNone(list []string) string { return cmp.Or(strings.Join(list, "; "), "–") }

// apiToken checks that a service account token from before the recovery is still accepted. It does
// not apply if no host has such a token.
func apiToken(all []apiResult) casefile.Check {
	why := noAPIServerQueried
	var refused i18n.Text
	for _, server := range all {
		if user, known := server.Token.Get(); known {
			return passed("api-token", ofServers("token", server), "verify.api-token", "An old token is still accepted, as %s.", user)
		}
		why = server.Token.Explain()
		if server.Token.Reason == cluster.ReasonLogin {
			refused = why
		}
	}
	if !refused.IsZero() {
		return failed("api-token", "verify.api-token-refused",
			"An old ServiceAccount token is rejected: %s. The ServiceAccount keys have changed.", refused)
	}
	return unchecked("api-token", why)
}

// apiWatch checks that every API server rejects a watch from before a rebuild, so that its client
// relists.
func (v verifier) apiWatch(all []apiResult) casefile.Check {
	from := v.Plan.Expect.WatchRefusedFrom
	if from == 0 {
		return watchesStayValid("api-watch")
	}
	for _, server := range all {
		switch tooOld, known := server.TooOld.Get(); {
		case !known:
			return unknown("api-watch", about(server.node.Host, server.TooOld.Explain()))
		case !tooOld:
			return failed("api-watch", "verify.api-watch-open",
				"The API server %[2]s keeps an old watch (revision %[1]d) open, so its clients miss events. Restart it.", from, server.node.API)
		}
	}
	return passed("api-watch", ofServers("tooOld", all...), "verify.api-watch",
		"Every API server rejects an old watch (revision %d) as too old, so clients relist.", from)
}
