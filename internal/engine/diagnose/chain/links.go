package chain

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
)

const (
	// CrashTime is how long a service in a crash loop runs before it exits again.
	CrashTime = 5 * time.Second
	// registrationTime is how long a kubelet may run before its node is Ready.
	registrationTime = 30 * time.Second
	// replacementTime is how long a kubelet needs to notice a changed manifest, and to stop and start its pod.
	replacementTime = 75 * time.Second
	// AbandonedLeaseAge is the age at which another instance should have taken a leader's lease over.
	AbandonedLeaseAge = time.Minute
	// TakeoverTime is enough for that if the instance and its API server were running. It is two lease durations.
	TakeoverTime = 30 * time.Second
)

// host is the input for judging one host's links.
type host struct {
	cluster.HostFacts
	node cluster.Node
	// all has the facts of every host, if they are known.
	all []cluster.HostFacts
}

// judge checks each link by itself.
func judge(cfg cluster.Config, facts cluster.HostFacts, all []cluster.HostFacts) []Link {
	n, _ := cfg.Node(facts.Name)
	h := host{facts, n, all}
	links := []Link{h.working("reached")}
	if links[0].Name = cluster.LinkHost; !facts.Reached.OK {
		links[0].State, links[0].Why = Broken, facts.Reached.Explain()
	}
	add := func(name cluster.LinkName, present bool, check func() Link) {
		l := Link{State: Unknown}
		if present && facts.Node.Setup.OK {
			l = h.withCrashes(name, check())
		}
		if l.Name = name; present {
			links = append(links, l)
		}
	}
	add(cluster.LinkRuntime, h.program(cluster.LinkRuntime).Name != "", h.runtime)
	add(cluster.LinkKubelet, h.program(cluster.LinkKubelet).Name != "", h.kubelet)
	add(cluster.LinkEtcd, cfg.HasMember(facts.Name), h.etcd)
	add(cluster.LinkAPIServer, n.API != "", h.apiServer)
	add(cluster.LinkEndpoint, n.API != "", h.endpoint)
	add(cluster.LinkControllers, n.API != "", h.controllers)
	add(cluster.LinkPodNetwork, h.observesWorkloads(), h.podNetwork)
	if w, known := workloadsSeenBy(facts); known { // otherwise the pod network is unknown, and stands for these links
		add(cluster.LinkServices, h.needsServices(w), func() Link { return h.services(w) })
		add(cluster.LinkDNS, h.needsDNS(w), func() Link { return h.dns(w) })
	}
	add(cluster.LinkDiscovery, h.observesWorkloads() && n.API != "", h.discovery)
	return links
}

// working returns a link that has shown no fault. It is unknown unless the facts at the paths were observed.
func (h host) working(paths ...string) Link {
	return linkFrom(verdict.Lookup(h.Name, &h.HostFacts, paths...))
}

func linkFrom(e verdict.Evidence) Link {
	if state := verdict.Pass[linkScale](e); state.Passed() {
		return Link{State: state, Facts: e.Names()}
	}
	return Link{State: Unknown, Why: e.Missing()}
}

// withCrashes judges a link by its programs' last runs too, because one that keeps restarting works in between.
func (h host) withCrashes(name cluster.LinkName, l Link) Link {
	for _, p := range reportedPrograms(h.HostFacts) {
		switch {
		case p.Link != name || l.State == Broken && l.Program != "":
		case p.Crashes > 1:
			return h.broken(p, i18n.Text{})
		case p.Crashes == 1 && l.State.Passed():
			l = Link{State: Unknown, Pending: true, Why: i18n.Textf("%s exits: %s", p.Name, lastError(p))}
		case l.State.Passed() && h.isReplacing(p) && p.Changed.After(p.Since.Add(time.Second)):
			l.Pending = true
		}
	}
	return l
}

// isReplacing reports whether the kubelet may still be replacing a static pod whose manifest has changed.
func (h host) isReplacing(p cluster.Program) bool {
	return p.Manifest != "" && h.mayBeRecent(p.Changed, replacementTime)
}

func (h host) program(link cluster.LinkName) cluster.Program {
	all := reportedPrograms(h.HostFacts)
	if i := slices.IndexFunc(all, func(p cluster.Program) bool { return p.Link == link }); i >= 0 {
		return all[i]
	}
	return cluster.Program{}
}

// broken describes a failing program. Its own words come before the symptom.
func (h host) broken(p cluster.Program, symptom i18n.Text) Link {
	l, kubelet := Link{State: Broken, Program: p.Name, Why: symptom}, h.program(cluster.LinkKubelet)
	if p.Refused || p.Fatal {
		l.Error = lastError(p)
	}
	l.Pending = l.Error == "" && p.Problem.IsZero() && h.isReplacing(p)
	switch {
	case p.Name == "":
	case !p.Problem.IsZero():
		l.Why = i18n.Textf("%s: %s", p.Name, p.Problem)
	case p.Refused:
		l.Why, l.Refused = i18n.Textf("the kubelet does not start %s: %s", p.Name, lastError(p)), true
	case p.Fatal:
		l.Why = i18n.Textf("%s exits: %s", p.Name, lastError(p))
	case !p.Running() && p.Manifest != "" && len(kubelet.Errors) > 0:
		l.Why = i18n.Textf("%s is not running; the kubelet's last error: %s", p.Name, lastError(kubelet))
	case !p.Running():
		l.Why = i18n.Textf("%s is not running", p.Name)
	case len(p.Errors) > 0 && !strings.Contains(symptom.String(), p.Errors[0][len(p.Errors[0])/2:]): // it may quote that error
		l.Why = i18n.Textf("%s; its last error: %s", symptom, lastError(p))
	}
	return l
}

// lastError returns a program's newest error, for use inside a sentence.
func lastError(p cluster.Program) string { return strings.TrimSuffix(p.Errors[0], ".") }

func (h host) runtime() Link {
	switch s, known := runtimeOf(h.HostFacts); {
	case RuntimeIsDown(h.HostFacts):
		return h.broken(h.program(cluster.LinkRuntime), s.Answers.Explain())
	case !known || !isTrue(s.Answers):
		return Link{State: Unknown}
	}
	return h.working("node.kubernetes.runtime.answers")
}

func (h host) kubelet() Link {
	p := h.program(cluster.LinkKubelet)
	if KubeletIsDown(h.HostFacts) || p.Running() && !p.Problem.IsZero() {
		return h.broken(p, i18n.Text{})
	}
	if s, known := kubeletOf(h.HostFacts); known && isStarting(s) && !p.Running() {
		return Link{State: Unknown}
	}
	info, reached := h.Reached.Get()
	if use, known := h.Node.AddressUse.Get(); reached && known && use.NodeName != "" {
		return Link{State: Broken, Program: p.Name, Why: i18n.Textf("the host is named %s, but the kubelet's certificate is for the node %s", info.Hostname, use.NodeName)}
	}
	if name := DeletedNode(h.HostFacts); name != "" && h.endpoint().State.Passed() {
		return Link{State: Broken, Program: p.Name, InAPI: true, Why: i18n.Textf("the Node %s does not exist, and a running kubelet does not register it again", name)}
	}
	if n, seen := nodeSeenBy(h.HostFacts, h.node.NodeName()); seen && !n.Ready && h.endpoint().State.Passed() {
		if h.mayBeRecent(p.Since, registrationTime) {
			return Link{State: Unknown}
		}
		return h.broken(p, i18n.Textf("the kubelet runs, but its node is NotReady (%s)", n.Why))
	}
	if h.node.API != "" && h.endpoint().State.Passed() {
		return h.working("node.setup", "node.kubernetes.kubelet", "node.objects.nodes?")
	}
	return h.working("node.setup", "node.kubernetes.kubelet")
}

func (h host) etcd() Link {
	p := h.program(cluster.LinkEtcd)
	var evidence verdict.Evidence
	for _, m := range h.Members {
		process, known := m.Process.Get()
		switch response := MemberResponse(m.Live, false); {
		case response == Serving && p.Problem.IsZero():
			evidence = append(evidence, verdict.Lookup(m.Name, &m, "live.linearizable")...)
		case !known:
			return Link{State: Unknown}
		case !process.Running, m.Live.Reason == cluster.ReasonRefused, !p.Problem.IsZero():
			return h.broken(p, i18n.Textf("etcd refuses connections"))
		case response == Unproven, response == Silent && h.apiServer().State.Passed():
			return Link{State: Unknown}
		default: // it may only be waiting for the others, so no program is blamed
			return Link{State: Broken, Why: i18n.Textf("etcd runs, but does not serve")}
		}
	}
	return linkFrom(evidence)
}

func (h host) apiServer() Link {
	p, a := h.program(cluster.LinkAPIServer), OwnAPIServer(h.HostFacts)
	ready, answered := a.Ready.Get()
	switch response := APIResponse(a); {
	case !p.Problem.IsZero():
		return h.broken(p, i18n.Text{})
	case response == Silent:
		return h.broken(p, i18n.Textf("%s does not respond", a.URL))
	case answered && response == Unready:
		failed := ready.Failed
		return h.broken(p, i18n.Textf("the API server is not ready (%s)", strings.Join(failed[:min(len(failed), 3)], ", ")))
	case response == Unprobed:
		return Link{State: Unknown}
	case response == Unproven:
		if _, known := LeasesSeenBy(h.HostFacts); !known {
			return Link{State: Unknown}
		}
		return h.working("node.objects.leases")
	}
	return linkFrom(verdict.Observed(h.Name+": "+a.URL+"/readyz", a.Ready))
}

func (h host) endpoint() Link {
	obstacle := h.endpointObstacle()
	l := Link{State: Broken, Program: cluster.Kubectl, Obstacle: obstacle}
	switch c, known := h.Node.Client.Get(); {
	case known && c.Error == "":
		return h.working("node.client")
	case !obstacle.Why.IsZero():
		l.Why = i18n.Textf("the endpoint cannot be reached: %s", obstacle.Why)
	case known:
		l.Why, l.InAPI = i18n.Textf("requests to %s fail: %s", c.URL, c.Error), c.Unbound || len(c.Webhooks) > 0
	default:
		return Link{State: Unknown, Why: h.Node.Client.Explain()}
	}
	return l
}

func (h host) controllers() Link {
	objects, hasObjects := h.Node.Objects.Get()
	if lost, known := objects.LostBindings.Get(); hasObjects && known && len(lost) > 0 {
		var names []string
		for _, b := range lost {
			names = append(names, b.Name)
		}
		return Link{State: Broken, Program: cluster.Kubectl, InAPI: true, Why: i18n.Textf("ClusterRoleBindings that the cluster needs do not exist: %s", strings.Join(names, ", "))}
	}
	for _, p := range reportedPrograms(h.HostFacts) {
		if p.Link == cluster.LinkControllers && (ControllerIsDown(h.HostFacts, p.Name) || !p.Problem.IsZero()) {
			return h.broken(p, i18n.Text{})
		}
	}
	leases, known := objects.Leases.Get()
	if !hasObjects || !known {
		return Link{State: Unknown, Why: objects.Leases.Explain()}
	}
	link := h.working("node.setup", "node.objects.leases", "node.objects.lostBindings?")
	for _, l := range leases {
		why := i18n.Textf("%s does not renew its lease", l.Name)
		switch LeaseState(h.HostFacts, l, h.all) {
		case verdict.Failed:
			return h.broken(programNamed(h.HostFacts, l.Name), why)
		case verdict.Unknown:
			link = Link{State: Unknown, Why: why}
		}
	}
	for _, p := range reportedPrograms(h.HostFacts) {
		if p.Link == cluster.LinkControllers && h.lacksLease(p.Name, leases) {
			return Link{State: Unknown, Why: i18n.Textf("%s has no lease", p.Name)}
		}
	}
	return link
}

// lacksLease reports whether a controller that should take the usual lease has none, and so may never have led.
func (h host) lacksLease(name string, leases []cluster.LeaseState) bool {
	isElected := name == string(cluster.RoleControllerManager) || name == string(cluster.RoleScheduler)
	usesAnother := HasArgument(h.HostFacts, name, func(arg string) bool {
		return arg == NoElection || MayRenameLease(arg)
	})
	return isElected && !usesAnother && !slices.ContainsFunc(leases, func(l cluster.LeaseState) bool { return l.Name == name })
}
