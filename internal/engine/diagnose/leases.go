package diagnose

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// By default, the controller manager and the scheduler renew their lease every 2 s, and another
// instance takes it over after 15 s (k8s.io/component-base/config: LeaseDuration, RetryPeriod).
const (
	// leaseLive is the maximum age of a lease that still counts as held.
	leaseLive = 20 * time.Second
	// leaseDead is the age at which another instance should have taken the lease over.
	leaseDead = time.Minute
)

// leaseView is one lease as one API server returned it.
type leaseView struct {
	host, url string
	at        time.Time
	cluster.LeaseState
}

func (l leaseView) age() time.Duration { return l.at.Sub(l.Renewed) }

func (l leaseView) evidence() i18n.Text {
	return i18n.Textf("%s (queried from %s): lease kube-system/%s is held by %s and was renewed at %s, %s before the response", l.url, l.host, l.Name, l.Holder, formatTime(l.Renewed), l.age().Round(time.Second))
}

// leases returns a component's lease from every API server that returned it.
func (v view) leases(component string) []leaseView {
	var out []leaseView
	for _, o := range v.objects() {
		at := o.LeasesAt
		if h, ok := v.facts.Host(o.host); ok && at.IsZero() {
			at = v.clockOf(h)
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
	if a.Holder != b.Holder && a.age().Abs() <= leaseLive && b.age().Abs() <= leaseLive {
		return true
	}
	asked := a.at.Sub(b.at).Abs()
	return a.Renewed.Sub(b.Renewed).Abs() > asked+leaseDead
}

// leaderElectionOff reports whether any instance of a component runs with --leader-elect=false.
func (v view) leaderElectionOff(component string) bool {
	for _, k := range v.kubes() {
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

// backOff exceeds the kubelet's longest delay before it restarts a container, which is five minutes
// (MaxContainerBackOff).
const backOff = 6 * time.Minute

// staysDown reports whether the component that logged s is not running, although the kubelet would
// have restarted it by now.
func (v view) staysDown(s logMatch) bool {
	k, ok := v.kube(s.host)
	if !ok || !k.facts.Running.OK || s.sign.Last.IsZero() {
		return false
	}
	_, runs := k.facts.Running.Value[s.component]
	return !runs && s.now.Sub(s.sign.Last) > backOff
}

// leadsAgain reports whether the component has restarted since it logged s, and its lease is held
// again.
func (v view) leadsAgain(s logMatch) bool {
	if s.sign.Last.IsZero() {
		return false
	}
	k, ok := v.kube(s.host)
	if !ok || !k.facts.Running.OK {
		return false
	}
	p, runs := k.facts.Running.Value[s.component]
	if !runs || !p.Since.After(s.sign.Last) {
		return false
	}
	return slices.ContainsFunc(v.leases(s.component), func(l leaseView) bool {
		return l.Renewed.After(s.sign.Last) && l.age().Abs() <= leaseLive
	})
}
