package local

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/observe/logscan"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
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
	s.Programs = slices.Clone(s.Programs)
	t := cluster.Trouble{At: f.Reached.Value.Clock, NodeName: f.Node.AddressUse.Value.NodeName}
	for _, m := range f.Members {
		if start := m.Start.Value; !start.Harm(m.Name).IsZero() {
			t.UnsafeStart, t.OtherData = start.Harm(m.Name), start.Elsewhere() && !start.Astray || start.Server.Datastore == cluster.DatastoreExternal
		}
	}
	t.ReplacedCAs = h.neededCAs(f)
	for i, p := range s.Programs {
		if p.Problem.IsZero() {
			s.Programs[i].Problem = h.hiddenProblem(p, t)
		}
	}
	link, _ := chain.OfHost(h.cfg, f).Broken()
	first := slices.IndexFunc(s.Programs, func(p cluster.Program) bool { return p.Name == link.Program })
	if first < 0 {
		return *s
	}
	s.Programs[first] = h.withErrors(ctx, s.Programs[first])
	broken := s.Programs[first]
	if broken.Name == cluster.Kubectl {
		broken.Errors = []string{f.Node.Client.Value.Error}
	}
	t.Link, t.Suspects = link.Name, []cluster.Program{broken}
	for i, p := range slices.Backward(s.Programs) {
		alsoIdle := link.Name == cluster.LinkControllers && leaseIsStale(f.Node.Objects.Value, p.Name)
		if i != first && (alsoIdle || isSuspect(p, broken)) {
			s.Programs[i] = h.withErrors(ctx, p)
			t.Suspects = append(t.Suspects, s.Programs[i])
		}
	}
	for _, m := range f.Members {
		if !m.Live.OK && !m.Disk.Value.Log.OK {
			return *s // lost data needs a recovery, and a repair could start an empty etcd
		}
		_, _ = fmt.Sscanf(m.Disk.Value.DB.Value.ClusterVersion, "3.%d", &t.EtcdMinor) // it stays 0 if the db is unread
	}
	if c := f.Node.Client.Value; link.Name != cluster.LinkEndpoint || !c.Unbound && len(c.Webhooks) == 0 {
		s.Remedy, _ = remedy.Propose(ctx, h.setup(), t)
	}
	return *s
}

// hiddenProblem returns a defect that breaks a program's link although the program may be working.
func (h localHost) hiddenProblem(p cluster.Program, t cluster.Trouble) i18n.Text {
	if p.Link != cluster.LinkEtcd && p.Link != cluster.LinkAPIServer {
		return i18n.Text{}
	}
	if p.Link == cluster.LinkEtcd && !t.UnsafeStart.IsZero() {
		return t.UnsafeStart
	}
	for _, ca := range t.ReplacedCAs {
		if slices.ContainsFunc(h.setup().Files(p), func(i setup.Item) bool { return i.Name == ca }) {
			return i18n.Textf("the CA in %s was replaced, so whatever the earlier one issued is rejected", ca)
		}
	}
	if p.Link == cluster.LinkAPIServer {
		return h.rejectedProbe(p)
	}
	return i18n.Text{}
}

// adoptionTime is how long a cluster can have lived with another CA before that counts as its own.
const adoptionTime = 7 * 24 * time.Hour

// neededCAs returns the files whose CA was replaced, unless the cluster has shown that it works without the earlier one.
func (h localHost) neededCAs(f cluster.HostFacts) (names []string) {
	record, _ := h.setup().Load() // the facts say why there is none
	_, broken := chain.OfHost(h.cfg, f).Broken()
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
		return l.Name == name && !l.Renewed.IsZero() && o.LeasesAt.Sub(l.Renewed) > chain.TakeoverTime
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
	case broken.Link == cluster.LinkEndpoint:
		return p.Link == cluster.LinkAPIServer
	}
	return p.Link == cluster.LinkControllers && broken.Link == p.Link && !p.Running()
}

// rejectedProbe explains why the kubelet will keep restarting an API server that otherwise works.
func (h localHost) rejectedProbe(p cluster.Program) i18n.Text {
	manifest, _ := h.read(p.Manifest)
	pod, err := staticpod.Read(manifest)
	if path := staticpod.AnonymousProbe(manifest); err == nil && path != "" && cmdline.Flags(pod.Main().Words())["anonymous-auth"] == "false" {
		return i18n.Textf("with --anonymous-auth=false it rejects the kubelet's probe of %s, so the kubelet keeps restarting it", path)
	}
	return i18n.Text{}
}

// maxBackoff exceeds the kubelet's longest pause before it restarts a container.
const maxBackoff = 6 * time.Minute

// withErrors adds a program's last errors. It ignores an exit whose cause may be gone, because the
// program has run on since, or its files have changed.
func (h localHost) withErrors(ctx context.Context, p cluster.Program) cluster.Program {
	var e logscan.Errors
	switch {
	case p.Unit != "":
		log, _ := journalctl(ctx, "--unit="+p.Unit, "--lines=1000") // the log facts report a failure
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
	return p
}

// podErrors reads the newest log of a static pod. While the container is starting again, it reads the one before.
func (h localHost) podErrors(p cluster.Program) logscan.Errors {
	logs := h.glob(podLogDir + "/kube-system_" + p.Name + "-*/" + p.Name + "/*.log")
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
