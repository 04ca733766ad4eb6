package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// outdatedFiles returns the files on a host that lack its new address or name.
func (in *inputs) outdatedFiles(host string) []string {
	if h, ok := in.facts.Host(host); ok && h.Reached.OK {
		return h.Node.AddressUse.Value.Outdated
	}
	return nil
}

// oldPeerURLs returns the peer URLs that the member list still has for a member that has moved.
func (in *inputs) oldPeerURLs(m cluster.Member) []string {
	for _, s := range in.diag.Members {
		if s.Name == m.Name {
			return s.OldPeerURLs
		}
	}
	return nil
}

// startupChanges reports whether the plan edits a member's startup files, which requires stopping it.
func (in *inputs) startupChanges(m cluster.Member) bool {
	if m.Embedded() {
		return in.serverRestarts(m)
	}
	start := in.memberFacts(m.Name).Start.Value
	urls := strings.Join(slices.Concat(start.PeerURLs, start.ListenURLs), " ")
	return in.facts.Config.Moves.Mentioned(urls) || slices.Contains(in.outdatedFiles(m.Host), m.Run.StaticPod)
}

// startsLater reports whether a member must be replaced or moved before it is started.
func (in *inputs) startsLater(m cluster.Member) bool {
	return in.isKnownCorrupt(m) || in.startupChanges(m)
}

// readdressHost updates the outdated files of a host, if any. It returns the dependencies for the
// next step.
func (b *builder) readdressHost(host string, needs []StepID) []StepID {
	files := b.outdatedFiles(host)
	if len(files) == 0 {
		return needs
	}
	h, _ := b.facts.Config.Host(host)
	a := action.ReaddressFiles{Files: files, Aside: replacedDir(h, b.choices.Case)}
	return []StepID{b.add(host, host, a, needs...)}
}

// readdressAll updates the files of all hosts while the control plane is stopped.
func (b *builder) readdressAll(stops []StepID) (out []StepID) {
	for _, h := range b.facts.Config.Hosts {
		if len(b.outdatedFiles(h.Name)) > 0 {
			out = append(out, b.readdressHost(h.Name, slices.Concat(stops, b.beforeAPIServers))...)
		}
	}
	return out
}

// readdressLive changes the addresses in a cluster that keeps its identity, one host at a time.
func (b *liveRepair) readdressLive(needs []StepID) []StepID {
	if b.facts.Config.Embedded() {
		return b.readdressServers(needs)
	}
	for _, h := range b.facts.Config.Hosts {
		members := slices.DeleteFunc(slices.Clone(b.facts.Config.Members), func(m cluster.Member) bool { return m.Host != h.Name })
		stopped := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return !b.startupChanges(m) })
		for _, m := range stopped {
			needs = b.keepData(m, b.add(m.Host, m.Name+"-moved", action.StopMember{Member: m.Name}, b.disableLocalAPIServer(m, needs)...))
		}
		needs = b.readdressHost(h.Name, b.disableOutdated(h.Name, needs))
		if n, _ := b.facts.Config.Node(h.Name); n.HasKubelet() && anyContains(b.outdatedFiles(h.Name), "kubelet") {
			needs = []StepID{b.addOptional(h.Name, h.Name, action.RestartKubelet{}, needs...)}
		}
		for _, m := range slices.DeleteFunc(stopped, b.isReplaced) {
			needs = []StepID{b.add(m.Host, m.Name, action.StartMember{Member: m.Name}, needs...)}
			if !b.hasVote(m) {
				b.votersUp++
			}
		}
		for _, m := range slices.DeleteFunc(members, b.isReplaced) {
			needs = b.updateMember(m, needs)
		}
	}
	return needs
}

// isReplaced reports whether a member joins again with an empty data dir.
func (in *inputs) isReplaced(m cluster.Member) bool {
	return containsMember(in.membersToReplace(), m.Name)
}

// updateMember sets the new peer URLs of a moved member in the member list.
func (b *liveRepair) updateMember(m cluster.Member, needs []StepID) []StepID {
	old := b.oldPeerURLs(m)
	i := slices.IndexFunc(b.memberList(), func(e cluster.MemberEntry) bool { return cluster.SharesURL(e.PeerURLs, old) })
	if i < 0 {
		return needs
	}
	return []StepID{b.add(m.Host, m.Name, action.UpdateMember{ID: b.memberList()[i].ID, Name: m.Name, PeerURLs: m.PeerURLs, Before: old}, needs...)}
}

// disableOutdated stops the controller manager and scheduler of a host if their kubeconfigs
// change, because they read them only at startup. enableControlPlane starts them again.
func (b *liveRepair) disableOutdated(host string, needs []StepID) []StepID {
	n, _ := b.facts.Config.Node(host)
	out := slices.Clone(needs)
	for _, r := range []cluster.Role{cluster.RoleControllerManager, cluster.RoleScheduler} {
		if hasComponent(n, r) && anyContains(b.outdatedFiles(host), strings.TrimPrefix(string(r), "kube-")) {
			out = append(out, b.add(host, string(r)+"."+host, action.DisableComponent{Role: r}, needs...))
		}
	}
	return out
}

func anyContains(files []string, word string) bool {
	return slices.ContainsFunc(files, func(f string) bool { return strings.Contains(f, word) })
}

// readdressObjects updates the ConfigMaps that hold the API endpoint, once an API server is ready.
func (b *builder) readdressObjects(host string, ready StepID) StepID {
	if moves := b.facts.Config.Moves; len(moves) > 0 && !b.facts.Config.Embedded() {
		return b.addOptional(host, host, action.ReaddressObjects{Moves: moves}, ready)
	}
	return ready
}

// checkAddresses refuses a plan whose members could not start at their addresses, and warns about
// what the operator has to change manually.
func (b *builder) checkAddresses() error {
	moves := b.facts.Config.Moves
	startsAtMissingAddress := slices.ContainsFunc(b.plan.Steps, func(s Step) bool {
		_, start := s.Action.(action.StartMember)
		return start && slices.ContainsFunc(b.diag.Findings, func(f rules.Finding) bool { return f.Code == rules.AddressNotHere && f.Subject == s.Host })
	})
	if len(b.diag.Moves) > 0 && (startsAtMissingAddress || b.facts.Config.Embedded() || len(moves) > 0) {
		return i18n.Errorf("%w: a host does not have the address in its configuration files; if the addresses have changed, pass `--readdress %s`", ErrRefused, b.diag.Moves)
	}
	for _, h := range b.facts.Hosts {
		use := h.Node.AddressUse
		switch {
		case b.diag.Scenario == diagnose.Readdressed && !h.Reached.OK && b.blocksReaddressing(h.Name):
			return i18n.Errorf("%w: %s: %s", ErrInsufficientFacts, h.Name, h.Reached.Explain())
		case len(moves) > 0 && !h.Reached.OK:
			b.warn("warning.readdress-unreached",
				"%s cannot be reached, so its files keep the old addresses. When it is back, run `salvor recover --readdress %s` again.", h.Name, moves)
		case len(moves) > 0 && use.Why != "":
			return i18n.Errorf("%w: %s: %s", ErrInsufficientFacts, h.Name, use.Explain())
		case len(use.Value.Unsignable) > 0:
			return i18n.Errorf("%w: %s on %s lacks the new address, and the CA key is not on that host; copy the key next to the CA certificate or reissue the certificate, then run this command again",
				ErrRefused, use.Value.Unsignable[0], h.Name)
		}
		if len(use.Value.Unmanaged) > 0 {
			b.warn("warning.readdress-unmanaged",
				"%s has old addresses in files that this plan does not change: %s. Edit them, and restart the components that read them.",
				h.Name, strings.Join(use.Value.Unmanaged, ", "))
		}
		if use.Value.NodeName != "" {
			b.warn("warning.readdress-name",
				"The host %s keeps the node name %s (--hostname-override), and therefore the node's labels, taints and local volumes.",
				h.Reached.Value.Hostname, use.Value.NodeName)
		}
	}
	if len(moves) > 0 && len(b.apiServerNodes()) > 0 {
		b.warn("warning.readdress-outside",
			"You must apply %s to your load balancer's backends, DNS records, firewall rules and your own kubeconfig. Until then, nodes that use the load balancer are not Ready.", moves)
	}
	return nil
}

// blocksReaddressing reports whether a host has a member that has moved, and no such host can be reached.
// Usually the SSH host key has not been accepted at the new address. A plan could then repair no member.
func (in *inputs) blocksReaddressing(host string) (blocks bool) {
	cfg := in.facts.Config
	for _, m := range cfg.Members {
		if h, _ := cfg.Host(m.Host); h.Gone || !cfg.Moves.Reverse().Mentioned(strings.Join(m.PeerURLs, " ")) {
			continue
		}
		if in.reached(m.Host) {
			return false
		}
		blocks = blocks || m.Host == host
	}
	return blocks
}
