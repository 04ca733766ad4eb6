package rules

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for leader election in the controller manager and the scheduler.
const (
	LeaseLost       Code = "leader-election-lost"
	ControllersDown Code = "controller-processes-down"
	LeadersDisagree Code = "leader-leases-disagree"
	LeaseUnrenewed  Code = "leader-lease-not-renewed"
)

// leaseRules detects control plane components that have no leader, or two.
func leaseRules() []rule {
	return []rule{
		{
			code: LeaseLost, severity: Warning, needs: []Need{NeedLogs},
			causes: []Code{Defragmenting, DiskSlow, LateHeartbeats, LeaderUnstable, QuorumLost, APIDown, APINotReady, APIOverloaded, NoSpaceAlarm},
			find:   findLeaseLost, params: []string{"component", "line"},
			rate: rateByLogAge, transient: true,
			title:    "Controller lost its leader lease",
			finding:  "{subject}: {component} lost its leader lease: {line}. It could not reach the API server in time, so check the API server first.",
			repair:   "Check the API server, and the etcd behind it.",
			wrong:    "Force-deleting the pods of kube-system.",
			messages: []string{"leaderelection lost"},
		},
		{
			code: ControllersDown, severity: Critical, needs: []Need{NeedManifests, NeedKubernetes},
			causes: []Code{KubeletDown, RuntimeDown, ManifestBroken, ManifestDuplicate, ManifestFiles, KubeconfigExpired, KubeconfigOtherCA, APIDown, APIHangs, APINotReady, ImageMissing, QuorumLost, LeaseLost},
			find:   findControllersDown, params: []string{"component"},
			title:   "Controller manager or scheduler not running",
			finding: "{subject}: {component} has a manifest, but no running process.",
			repair:  "Fix the error that the diagnosis quotes. The cause is usually its kubeconfig or the API server.",
			wrong:   "Force-deleting pods.",
		},
		{
			code: LeadersDisagree, severity: Critical, needs: []Need{NeedObjects},
			causes: []Code{Diverged, SingleMemberBoot, RestoredAlone, ClusterIDMismatch, SameIDOtherHistory, HistoryRewound, DataLeftBehind, RVRegressed, ClockSkew},
			find:   findLeadersDisagree, params: []string{"url", "holder", "other", "rival"},
			rate: rateLeaders, transient: true,
			title:      "API servers report different leaders",
			finding:    "{url} reports {holder} as the leader of {subject}, but {other} reports {rival}. Either the API servers serve different data, or two leaders are active at the same time.",
			repair:     "Find the API server whose etcd belongs to another cluster or lags behind. Query each one directly, not through the load balancer, and compare the members' cluster ID, revision and hash. Stop that API server first.",
			wrong:      "Force-deleting pods of kube-system, or deleting the lease.",
			references: []string{"etcd-io/etcd#13766"},
		},
		{
			code: LeaseUnrenewed, severity: Critical, needs: []Need{NeedObjects},
			causes: []Code{LeftDisabled, ClockSkew, ControllersDown, ClientsUnauthorized, KubeconfigExpired, QuorumLost, NoSpaceAlarm, CorruptAlarm, APIDown, APIHangs, APINotReady, APIOverloaded, WebhookDeadlock, Defragmenting},
			find:   findUnrenewedLeases, params: []string{"holder", "age"},
			transient: true,
			title:     "Controller has no leader",
			finding:   "{subject}: the lease is still held by {holder}, was last renewed {age} ago, and no other instance has taken it over. Until one does, nothing is scheduled or reconciled.",
			repair:    "Find out why its instances do not take it over: they may be down, lack permissions, have a wrong clock, or be unable to reach the API server. After a restore the lease may name an instance that is gone; another one takes it within a minute.",
			wrong:     "Restoring a snapshot, or force-deleting pods of kube-system.",
			messages:  []string{"failed to acquire lease kube-system/kube-controller-manager", "error retrieving resource lock kube-system/kube-scheduler"},
		},
	}
}

// findLeaseLost finds controllers that exited because they lost their lease. It ignores one that has
// since restarted while the lease is being renewed. It also ignores one that the kubelet should have
// restarted by now, because something else keeps it down.
func findLeaseLost(v view.Cluster) []occurrence {
	return groupBySubject(slices.DeleteFunc(logMatches(v, cluster.CauseLeaseLost), func(s logMatch) bool { return leadsAgain(v, s) || staysDown(v, s) }))
}

// findControllersDown finds hosts where the controller manager or the scheduler has a manifest but no
// process.
func findControllersDown(v view.Cluster) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		if !k.facts.Manifests.OK || !k.facts.Running.OK {
			continue
		}
		for _, f := range k.facts.Manifests.Value {
			name := f.Pod.Value.Name
			if !f.Pod.OK || name != "kube-controller-manager" && name != "kube-scheduler" {
				continue
			}
			if h, _ := v.Facts.Host(k.host); chain.ControllerIsDown(h, name) {
				out = append(out, occurrenceOf(k.host, []any{name}, i18n.Textf("%s exists, but no %s process is running", f.Path, name)))
				break
			}
		}
	}
	return out
}

// findLeadersDisagree finds API servers that report different leaders. Either both leaders are
// active, or one API server serves older data.
func findLeadersDisagree(v view.Cluster) []occurrence {
	var out []occurrence
	for _, c := range leaderElectedComponents() {
		all := leases(v, c)
		for i, l := range all {
			at := slices.IndexFunc(all[:i], func(o leaseView) bool { return leasesConflict(o, l) })
			if at < 0 {
				continue
			}
			o := all[at]
			out = append(out, occurrenceOf(c, []any{o.url, o.Holder, l.url, l.Holder}, o.evidence(), l.evidence()))
			break
		}
	}
	return out
}

// rateLeaders is never certain, because a released lease can be taken over immediately.
func rateLeaders(view.Cluster, occurrence) (Confidence, []i18n.Text) {
	return Likely, []i18n.Text{i18n.Textf("the API servers were not queried at exactly the same time, so the lease may have changed hands in between")}
}

// findUnrenewedLeases finds leases that are not being renewed. No instance of the component is then doing
// any work, even if its process is running.
func findUnrenewedLeases(v view.Cluster) []occurrence {
	var out []occurrence
	for _, c := range leaderElectedComponents() {
		all := leases(v, c)
		if len(all) == 0 || leaderElectionOff(v, c) {
			continue
		}
		newest := slices.MaxFunc(all, func(a, b leaseView) int { return a.Renewed.Compare(b.Renewed) })
		h, _ := v.Facts.Host(newest.host)
		h.Node.Objects.Value.LeasesAt = newest.queriedAt
		if chain.LeaseState(h, newest.LeaseState, v.Facts.Hosts) == verdict.Failed {
			out = append(out, occurrenceOf(c, []any{newest.Holder, newest.age().Round(time.Second)}, newest.evidence()))
		}
	}
	return out
}

// By default, the controller manager and the scheduler renew their lease every 2 s, and another
// instance takes it over after 15 s (k8s.io/component-base/config: LeaseDuration, RetryPeriod).
const (
	// maxHeldLeaseAge is the maximum age of a lease that still counts as held.
	maxHeldLeaseAge = 20 * time.Second
)

// leaseView is one lease as one API server returned it.
type leaseView struct {
	host, url string
	queriedAt time.Time
	cluster.LeaseState
}

func (l leaseView) age() time.Duration { return l.queriedAt.Sub(l.Renewed) }

func (l leaseView) evidence() i18n.Text {
	return i18n.Textf("%s (queried from %s): lease kube-system/%s is held by %s and was renewed at %s, %s before the response", l.url, l.host, l.Name, l.Holder, formatTime(l.Renewed), l.age().Round(time.Second))
}

// leases returns a component's lease from every API server that returned it.
func leases(v view.Cluster, component string) []leaseView {
	var out []leaseView
	for _, o := range objectsByHost(v) {
		at := o.LeasesAt
		if h, ok := v.Facts.Host(o.host); ok && at.IsZero() {
			at = clockOf(v, h)
		}
		for _, l := range o.Leases.Value {
			if o.Leases.OK && l.Name == component && l.Holder != "" && !l.Renewed.IsZero() {
				out = append(out, leaseView{o.host, o.URL, at, l})
			}
		}
	}
	return out
}

// leaderElectedComponents returns the components that use leader election.
func leaderElectedComponents() []string { return []string{"kube-controller-manager", "kube-scheduler"} }

// leasesConflict reports whether two API servers returned leases that cannot come from the same
// data. Different holders are a conflict only if both leases are live, because a lease passes from
// one holder to the next.
func leasesConflict(a, b leaseView) bool {
	if a.url == b.url {
		return false
	}
	if a.Holder != b.Holder && a.age().Abs() <= maxHeldLeaseAge && b.age().Abs() <= maxHeldLeaseAge {
		return true
	}
	queryGap := a.queriedAt.Sub(b.queriedAt).Abs()
	return a.Renewed.Sub(b.Renewed).Abs() > queryGap+chain.AbandonedLeaseAge
}

// leaderElectionOff reports whether any instance of a component runs with --leader-elect=false.
func leaderElectionOff(v view.Cluster, component string) bool {
	for _, k := range kubeHosts(v) {
		for _, f := range k.facts.Manifests.Value {
			if p := f.Pod.Value; f.Pod.OK && strings.HasPrefix(p.Name, component) {
				if elect, ok := p.Flag("leader-elect"); ok && elect == "false" {
					return true
				}
			}
		}
	}
	return false
}

// maxRestartDelay exceeds the kubelet's longest delay before it restarts a container, which is five minutes
// (MaxContainerBackOff).
const maxRestartDelay = 6 * time.Minute

// staysDown reports whether the component that logged s is not running, although the kubelet would
// have restarted it by now.
func staysDown(v view.Cluster, s logMatch) bool {
	k, ok := kubeHostNamed(v, s.host)
	if !ok || !k.facts.Running.OK || s.logged.Last.IsZero() {
		return false
	}
	_, runs := k.facts.Running.Value[s.component]
	return !runs && s.now.Sub(s.logged.Last) > maxRestartDelay
}

// leadsAgain reports whether the component has restarted since it logged s, and its lease is held
// again.
func leadsAgain(v view.Cluster, s logMatch) bool {
	if s.logged.Last.IsZero() {
		return false
	}
	k, ok := kubeHostNamed(v, s.host)
	if !ok || !k.facts.Running.OK {
		return false
	}
	p, runs := k.facts.Running.Value[s.component]
	if !runs || !p.Since.After(s.logged.Last) {
		return false
	}
	return slices.ContainsFunc(leases(v, s.component), func(l leaseView) bool {
		return l.Renewed.After(s.logged.Last) && l.age().Abs() <= maxHeldLeaseAge
	})
}
