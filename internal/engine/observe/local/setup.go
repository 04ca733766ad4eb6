package local

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/remedy"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

func (h localHost) setup() setup.Host { return setup.Host{Config: h.cfg, Name: h.host} }

// observesSetup reports whether the host is part of a Kubernetes cluster, and its services are visible.
func (h localHost) observesSetup() bool {
	inCluster := len(h.cfg.APIServers()) > 0 && slices.Contains(h.cfg.ClusterHosts(), h.host)
	return inCluster && h.isLive() && !h.container && node.HasSystemd()
}

// observeSetup inspects the host's programs, and compares their setup with the last known good state.
func (h localHost) observeSetup(ctx context.Context) (cluster.SetupFacts, error) {
	_, runtime := h.runtimeSocket()
	host := h.setup()
	s := cluster.SetupFacts{Programs: host.Programs(runtime)}
	for i, p := range s.Programs {
		p, err := host.Inspect(ctx, p)
		if err != nil {
			return s, err
		}
		if p.Link == cluster.LinkKubelet && p.Running() && time.Since(p.Since) < chain.CrashTime {
			p = h.withErrors(ctx, p)
		}
		s.Programs[i] = p
	}
	record, err := host.Load()
	s.Recorded, s.Changes = cluster.From(record.Updated, err), host.Changes(ctx, record, s.Programs)
	s.Worked = host.LastWorked()
	return s, nil
}

// beforeInvestigation returns a context for the probes that leaves time for investigate. Otherwise one slow
// probe would cost the host its remedy.
func (h localHost) beforeInvestigation(ctx context.Context) (context.Context, context.CancelFunc) {
	const share, most = 5, 4 * time.Second
	end, limited := ctx.Deadline()
	if !limited || !h.observesSetup() {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, end.Add(-min(time.Until(end)/share, most)))
}

// investigate returns the setup facts with the errors behind the host's broken link, and a remedy.
func (h localHost) investigate(ctx context.Context, f cluster.HostFacts) cluster.SetupFacts {
	s := &f.Node.Setup.Value
	s.Programs, s.NodeName = slices.Clone(s.Programs), h.registeredName(f)
	t := cluster.Trouble{At: f.Reached.Value.Clock, NodeName: lostNodeName(f), Tried: h.cfg.Inquiry.Tried}
	for _, m := range f.Members {
		if start := m.Start.Value; !start.Harm(m.Name).IsZero() {
			t.UnsafeStart, t.OtherData = start.Harm(m.Name), start.Elsewhere() && !start.Astray || start.Server.Datastore == cluster.DatastoreExternal
		}
	}
	t.ReplacedCAs = h.neededCAs(f)
	for i, p := range s.Programs {
		if p.Problem.IsZero() {
			s.Programs[i].Problem = h.hiddenProblem(p, s.Programs, t)
		}
		if p.Link == cluster.LinkEtcd && s.Programs[i].Problem.IsZero() {
			s.Programs[i].Problem = foreignCertificate(f)
			s.Programs[i].Distrusted = !s.Programs[i].Problem.IsZero()
		}
		s.Programs[i] = h.withCrashes(ctx, s.Programs[i], f)
	}
	if asked, found := h.withRequestedUndo(ctx, t, s.Programs); found {
		s.Remedy = h.remedyFor(ctx, asked, f.Members)
		return *s
	}
	link, _ := chain.OfHost(h.cfg, f).Broken()
	first := slices.IndexFunc(s.Programs, func(p cluster.Program) bool { return p.Name == link.Program })
	if first < 0 || link.InAPI || link.Pod != "" && !link.NeedsAPI {
		return *s
	}
	s.Programs[first] = h.withErrors(ctx, s.Programs[first])
	broken := s.Programs[first]
	switch {
	case broken.Name == cluster.Kubectl:
		broken.Errors = []string{f.Node.Client.Value.Error}
	case link.Name.IsForPods(): // the kubelet's other errors are about single pods
		broken.Errors = []string{cmp.Or(link.Error, link.Why.String())}
	}
	t.Link, t.Suspects = link.Name, []cluster.Program{broken}
	if r := f.Node.Objects.Value.Workloads.Value.AtDNSService; r.Succeeded() {
		t.DNS = r.Address
	}
	for i, p := range slices.Backward(s.Programs) {
		alsoIdle := link.Name == cluster.LinkControllers && leaseIsStale(f.Node.Objects.Value, p.Name)
		if i != first && (alsoIdle || isSuspect(p, broken) || link.NeedsAPI && p.Link == cluster.LinkAPIServer) {
			s.Programs[i] = h.withErrors(ctx, p)
			t.Suspects = append(t.Suspects, s.Programs[i])
		}
	}
	if !link.Obstacle.Firewall { // no file of the node's programs is at fault
		s.Remedy = h.withStuckControllers(ctx, h.remedyFor(ctx, t, f.Members), s.Programs)
	}
	return *s
}

// remedyFor proposes nothing if a member has lost its data. That needs a recovery, and a repair could start an empty etcd.
func (h localHost) remedyFor(ctx context.Context, t cluster.Trouble, members []cluster.MemberFacts) cluster.Remedy {
	for _, m := range members {
		if !m.Live.OK && !m.Disk.Value.Log.OK {
			return cluster.Remedy{}
		}
		_, _ = fmt.Sscanf(m.Disk.Value.DB.Value.ClusterVersion, "3.%d", &t.EtcdMinor) // it stays 0 if the db is unread
	}
	r, _ := remedy.Propose(ctx, h.setup(), t)
	return r
}

// withRequestedUndo adds the files whose changes the operator wants to undo, and the programs that read them. It reports
// false if none of those files differs from the last known good state.
func (h localHost) withRequestedUndo(ctx context.Context, t cluster.Trouble, programs []cluster.Program) (cluster.Trouble, bool) {
	if t.Undo = h.cfg.Inquiry.Undo[h.host]; len(t.Undo) == 0 {
		return t, false
	}
	record, _ := h.setup().Load() // without one, nothing has changed
	t.Suspects = slices.DeleteFunc(slices.Clone(programs), func(p cluster.Program) bool {
		return !slices.ContainsFunc(h.setup().Changed(ctx, record, p), func(v setup.Versions) bool { return slices.Contains(t.Undo, v.Now.Name) })
	})
	if len(t.Suspects) > 0 {
		t.Link = t.Suspects[0].Link
	}
	return t, len(t.Suspects) > 0
}

// lostNodeName returns the name in the kubelet's certificate if the kubelet uses another, unless the API has only a Node
// with that other name. Then the certificate is what is wrong.
func lostNodeName(f cluster.HostFacts) string {
	has := func(name string) bool {
		return slices.ContainsFunc(f.Node.Objects.Value.Nodes.Value, func(n cluster.NodeState) bool { return n.Name == name })
	}
	if name := f.Node.AddressUse.Value.NodeName; has(name) || !has(f.Reached.Value.Hostname) {
		return name
	}
	return ""
}

// withStuckControllers makes a remedy restart the controllers that fail because of an earlier link. A
// container keeps some of what it started with, such as its copy of /etc/hosts.
func (h localHost) withStuckControllers(ctx context.Context, r cluster.Remedy, all []cluster.Program) cluster.Remedy {
	if len(r.Edits) == 0 || r.Trouble.Link != cluster.LinkEndpoint {
		return r // a repair of an earlier link restarts what it affects
	}
	for _, p := range all {
		if p.Link == cluster.LinkControllers && !slices.Contains(r.Restart, p.Name) && len(h.withErrors(ctx, p).Errors) > 0 {
			r.Restart, r.Steps = append(r.Restart, p.Name), append(r.Steps, i18n.Textf("restart %s", p.Name))
		}
	}
	return r
}

// adoptionTime is how long a cluster can have lived with another CA before that counts as its own.
const adoptionTime = 7 * 24 * time.Hour

// neededCAs returns the files whose CA was replaced, unless the cluster has shown that it works without the earlier one.
func (h localHost) neededCAs(f cluster.HostFacts) (names []string) {
	record, _ := h.setup().Load() // the facts say why there is none
	_, broken := chain.OfHost(h.cfg, f).ControlPlane().Broken()
	works := !broken && !slices.ContainsFunc(f.Node.Objects.Value.Nodes.Value, func(n cluster.NodeState) bool { return !n.Ready })
	for _, v := range h.setup().ReplacedCAs(record) {
		if age := f.Reached.Value.Clock.Sub(v.Now.Changed); age < setup.TrialPeriod || !works && age < adoptionTime {
			names = append(names, v.Now.Name)
		}
	}
	return names
}

func leaseIsStale(o cluster.APIObjects, name string) bool {
	return slices.ContainsFunc(o.Leases.Value, func(l cluster.LeaseState) bool {
		return l.Name == name && !l.Renewed.IsZero() && o.LeasesAt.Sub(l.Renewed) > chain.TakeoverTime+chain.ExtraLeaseTime(l)
	})
}

// isSuspect reports whether p's setup can be what breaks another program, or has to be repaired with it.
func isSuspect(p, broken cluster.Program) bool {
	neverStarted := broken.Manifest != "" && !broken.Running() && !broken.Fatal && broken.Problem.IsZero()
	switch {
	case p.Link == cluster.LinkEndpoint:
		return broken.Link == p.Link
	case !p.Problem.IsZero(), p.Unit != "" && !p.Running(): // its link is broken too
		return true
	case p.Link == cluster.LinkRuntime:
		return neverStarted || broken.Link == cluster.LinkKubelet && broken.Running() && !broken.Fatal
	case p.Link == cluster.LinkKubelet:
		return neverStarted
	case broken.Link == cluster.LinkControllers && p.Link == cluster.LinkAPIServer:
		return broken.Fatal && logscan.FailsAtAPI(broken.Errors[0])
	case broken.Link == cluster.LinkEndpoint:
		return p.Link == cluster.LinkAPIServer
	}
	return p.Link == cluster.LinkControllers && broken.Link == p.Link && !p.Running()
}
