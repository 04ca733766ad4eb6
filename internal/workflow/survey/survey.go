// Package survey finds out what runs on a set of hosts and which cluster they hold, for `salvor
// setup init` and the commands that work without salvor.yaml.
package survey

import (
	"cmp"
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/login"
)

// Request says where a survey starts.
type Request struct {
	// Hosts are the hosts that the operator named. The SSH settings of a local host apply to its peers.
	Hosts   []cluster.Host
	Options discover.Options
	// Backups may supply the cluster's name and its members.
	Backups Backups
	// Trust is as in login.Dialer.
	Trust func(*ssh.HostKeyError) (bool, error)
}

// Cluster discovers what runs on the given hosts, and then on the other hosts that they refer to.
func Cluster(ctx context.Context, w *workflow.Workflow, r Request) (discover.Found, error) {
	s := surveyor{&login.Dialer{Transport: w.Transport, Version: w.Version, Timeout: workflow.SurveyTimeout, Trust: r.Trust}, r.Options}
	s.options.Name, s.options.Survey = "", true
	all := wait.Parallel(r.Hosts, func(h cluster.Host) discover.Surveyed { return s.inspect(ctx, cluster.Host{}, h) })
	all = s.followAll(ctx, all, false)
	backups, name, err := r.Backups.of(discover.PeerURLs(all), r.Options.Name)
	if err != nil {
		return discover.Found{}, err
	}
	backups.addMembers(all)
	all, warnings := s.followAPIServers(ctx, s.followAll(ctx, all, true))
	all, moved, err := s.avoidVirtualIPs(ctx, all)
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return discover.Found{}, err
	}
	for i, x := range all {
		if x.Host.Via == cluster.ViaLocal {
			all[i].Host = cluster.Host{Via: cluster.ViaLocal} // without the settings for its peers
		}
	}
	found, err := discover.Merge(all, name)
	found.Warn(slices.Concat(warnings, moved)...)
	for _, h := range found.Config.Hosts {
		if relay, ok := login.Relay(found.Config, h); ok {
			found.Warn(i18n.Textf("%s is reached through %s (hosts[].jump), so it is unreachable while that host is down", h.Name, relay.Name))
		}
	}
	return found, err
}

type surveyor struct {
	dialer  *login.Dialer
	options discover.Options
}

// followAll adds the hosts that the results refer to, until there are no more. A lead is added only
// if its own files say that it belongs to the cluster.
func (s surveyor) followAll(ctx context.Context, all []discover.Surveyed, withLeads bool) []discover.Surveyed {
	rejected := map[string]bool{}
	for {
		next := slices.DeleteFunc(discover.Unsurveyed(all), func(r discover.Referral) bool { return r.Lead && !withLeads || rejected[r.Address()] })
		if len(next) == 0 {
			return all
		}
		for i, x := range wait.Parallel(next, func(r discover.Referral) discover.Surveyed { return s.follow(ctx, r) }) {
			if x.Peer = next[i].Address(); next[i].Lead && !x.IsPeerOf(all) || inOtherCluster(x.Found, all) {
				rejected[x.Peer] = true
			} else {
				all = append(all, x)
			}
		}
	}
}

// inOtherCluster reports whether a host's db lists only peers that no result knows of. A member's
// address may have been given to a node of another cluster.
func inOtherCluster(host discover.Found, all []discover.Surveyed) bool {
	known := discover.PeerURLs(all)
	if !host.Listed || len(known) == 0 {
		return false
	}
	for _, s := range all {
		for _, m := range s.Found.Strangers {
			known = append(known, m.PeerURLs...)
		}
	}
	return !slices.ContainsFunc(host.Strangers, func(m discover.RemoteMember) bool { return cluster.SharesURL(m.PeerURLs, known) })
}

// follow tries each route to a member, until one leads to it.
func (s surveyor) follow(ctx context.Context, r discover.Referral) (result discover.Surveyed) {
	var first error
	for _, h := range login.Routes(sshconfig.Default(), r.From, r.Address(), r.Name, r.Host) {
		if result = s.inspect(ctx, r.From, h); result.Found.HasMemberAt(r.Address()) {
			break
		}
		first = cmp.Or(first, result.Err)
	}
	if result.Err != nil {
		result.Err = first // that of the route which the operator has configured
	}
	if found := result.Found; r.Lead && found.Config.Embedded() && !found.HasMemberAt(r.Address()) {
		// Servers may join through a virtual IP, which can move to another host during a recovery.
		m := found.Config.Members[0]
		return s.follow(ctx, discover.Referral{From: r.From, RemoteMember: discover.RemoteMember{Name: m.Name, PeerURLs: m.PeerURLs}})
	}
	return result
}

// inspect discovers what runs on h. from is the host that referred to it, if any.
func (s surveyor) inspect(ctx context.Context, from, h cluster.Host) discover.Surveyed {
	if h.Via == cluster.ViaLocal {
		found, err := discover.Host(ctx, s.options)
		return discover.Surveyed{Host: h, Found: found, Err: err}
	}
	h.Name = h.Address // until the host reports its name
	machine, err := s.dialer.DialFrom(ctx, from, h)
	if err != nil {
		return discover.Surveyed{Host: h, Err: err}
	}
	defer machine.Close()
	ctx, cancel := timelimit.WithTimeout(ctx, workflow.SurveyTimeout)
	defer cancel()
	found, err := machine.Survey(ctx, s.options)
	return discover.Surveyed{Host: machine.Host, Found: found, Err: err}
}

// Identify observes a cluster for `salvor setup init`. It returns the identity that the members hold,
// and the observation. Hosts that did not respond during discovery are not waited for again.
func Identify(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) (cluster.RecordedIdentity, workflow.Observation, error) {
	if cfg.Managed != nil {
		id, err := managedIdentity(ctx, *cfg.Managed)
		return id, workflow.Observation{}, err
	}
	places := cfg.Snapshots
	cfg.Snapshots, cfg.Hosts = nil, slices.DeleteFunc(slices.Clone(cfg.Hosts), func(h cluster.Host) bool { return h.Assumed })
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return cluster.RecordedIdentity{}, workflow.Observation{}, err
	}
	defer fleet.Close()
	s := gather.ObserveWithIdentity(ctx, w, fleet)
	// Snapshots take long to read, and count only against a cluster that may have just started empty.
	if id := selection.FoundIdentity(s.Facts); len(places) > 0 && id.KubeSystemUID != "" && id.Revision < cluster.YoungClusterLimit {
		fleet.Config.Snapshots = places
		s = gather.ObserveWithIdentity(ctx, w, fleet)
	}
	return selection.FoundIdentity(s.Facts), s, ctx.Err()
}
