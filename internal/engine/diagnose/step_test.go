package diagnose_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Every diagnosis that is not healthy ends in a plan, in a command for a person, or in a fact to supply.
func TestNoDeadEnd(t *testing.T) {
	for _, x := range worlds(t) {
		f := x.build().Facts
		d := diagnose.Diagnose(f)
		s := d.Step
		unknownHost := slices.ContainsFunc(s.Hosts, func(name string) bool { _, known := f.Config.Host(name); return !known })
		onlyReads := s.Salvor.Verb == diagnose.VerbDiagnose || s.Salvor.Verb == diagnose.VerbExplain
		complete := map[diagnose.StepKind]bool{
			"":                  d.Scenario == diagnose.Healthy && d.Cause == nil,
			diagnose.StepPlan:   s.Salvor.Verb != "" && !onlyReads,
			diagnose.StepManual: s.Shell != "" && !strings.Contains(s.Shell, "''") && !unknownHost && s.Then.Verb != "",
			diagnose.StepSupply: !s.Supply.IsZero() && s.Salvor.Verb != "",
		}
		if !complete[s.Kind] || d.Next != s.Salvor.String() {
			t.Errorf("%s: %s ends in %+v", x.name, d.Scenario, s)
		}
		for _, finding := range d.Findings {
			if !slices.Contains(cluster.Links(), finding.Link) {
				t.Errorf("%s: %s belongs to no link", x.name, finding.Code)
			}
		}
	}
}

func TestStepFollowsTheObservedCause(t *testing.T) {
	kubeadm := func() *stories.World { return stories.HealthyControlPlane().WithPrograms() }
	eachNode := func(w *stories.World, change func(*cluster.NodeFacts)) *stories.World {
		for i := range w.Facts.Hosts {
			change(&w.Facts.Hosts[i].Node)
		}
		return w
	}
	rejects := func(w *stories.World, members ...string) *stories.World {
		for _, m := range members {
			w.FailedToStart(m, time.Second).Node(m).Logs[0].LastError.InData = true
		}
		return w
	}
	for name, c := range map[string]struct {
		world *stories.World
		// says is in the summary, and does in the command of the step.
		says, does string
	}{
		"peer ports closed": {kubeadm().PeerPortsClosed(), "closes 10.0.0.2:2380 with the rule `-A INPUT -j REJECT`", "hm1 hm2 hm3: iptables -I INPUT"},
		"peer ports filtered on the way": {eachNode(kubeadm().PeerPortsClosed(), func(n *cluster.NodeFacts) { n.Network.Value.Blocked = nil }),
			"cannot connect to 10.0.0.2:2380 (no route to host)", "hm1 hm2 hm3: iptables -S"},
		"API port closed": {eachNode(kubeadm().EndpointFails(cluster.DialOpen), func(n *cluster.NodeFacts) {
			n.Network.Value.Blocked = []cluster.BlockedPort{{Port: cluster.PortAPI, Address: "10.0.0.1:6443", Rule: "-P INPUT DROP", Open: "ufw allow 6443/tcp"}}
		}), "-P INPUT DROP", "hm1 hm2 hm3: ufw allow"},
		"load balancer down, whatever the firewall": {eachNode(kubeadm().EndpointFails(cluster.DialRefused), func(n *cluster.NodeFacts) {
			n.Network.Value.Blocked = []cluster.BlockedPort{{Port: cluster.PortAPI, Rule: "-P INPUT DROP", Open: "ufw allow 6443/tcp"}}
		}), "requests to https://10.0.0.100:6443 fail", "hm1 hm2 hm3: curl"},
		"name of the endpoint lost": {kubeadm().EndpointFails(cluster.DialUnresolved), "does not resolve on hm1", "hm1 hm2 hm3: getent hosts"},
		"virtual IP lost": {eachNode(kubeadm().EndpointFails(cluster.DialTimedOut), func(n *cluster.NodeFacts) {
			n.Setup.Value.Programs = append(n.Setup.Value.Programs, cluster.Program{Name: "keepalived", Link: cluster.LinkEndpoint, Unit: "keepalived"})
		}), "no node holds the address 10.0.0.100, and keepalived is not running", "hm1 hm2 hm3: journalctl -u keepalived"},
		"runtime starts no container": {kubeadm().PodsRefused("OCI runtime create failed"), "the kubelet does not start etcd: OCI runtime", "salvor cluster changes"},
		"Nodes deleted":               {kubeadm().NodesDeleted("hm1", "hm2", "hm3", "worker-1"), "the Node hm1 does not exist", "salvor recover"},
		"a worker's Node deleted":     {kubeadm().NodesDeleted("worker-1"), "nothing to recover", ""},
		"binding deleted": {kubeadm().EachObjects(func(o *cluster.APIObjects) { o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:coredns"}}) }),
			"do not exist: system:coredns", "salvor recover"},
		"etcd rejects all data dirs": {rejects(stories.HealthyControlPlane(), "m1", "m2", "m3"), "something new", "salvor restore survivor:m"},
		"etcd rejects one data dir":  {rejects(stories.HealthyControlPlane(), "m2"), "The data of m2 is lost or damaged", "salvor recover"},
		"kubelets are starting": {eachNode(kubeadm().Dead("m1", "m2", "m3"), func(n *cluster.NodeFacts) {
			n.Setup.Value.Programs[1].Since = time.Time{}
			n.Kubernetes.Value.Kubelet.Value = cluster.ServiceFacts{Unit: "kubelet", Active: "activating", Sub: "start-pre", Process: cluster.Is(false), Answers: cluster.Is(false)}
		}), "Start the members", "salvor recover"},
		"runtime is only slow": {eachNode(kubeadm(), func(n *cluster.NodeFacts) {
			n.Kubernetes.Value.Runtime.Value.Answers = cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[bool]("timed out"))
		}), "serving", ""},
		"inodes used up": {eachNode(kubeadm().Dead("m1", "m2", "m3"), func(n *cluster.NodeFacts) {
			n.Usage = []cluster.DiskUsage{{MountPoint: "/", Inodes: true, Dirs: []cluster.DirUsage{{Path: "/var/log/it's", Size: 600000, EmptyFiles: true}}}}
			for i := range n.FileSystems {
				n.FileSystems[i].Value.FreeInodes = 0
			}
		}), "is full", `hm1 hm2 hm3: find '/var/log/it'\''s' -maxdepth 1 -type f -empty -delete`},
		"inodes used up in a shared directory": {eachNode(kubeadm().Dead("m1", "m2", "m3"), func(n *cluster.NodeFacts) {
			n.Usage = []cluster.DiskUsage{{MountPoint: "/", Inodes: true, Dirs: []cluster.DirUsage{{Path: "/tmp", Size: 600000, EmptyFiles: true}}}}
			for i := range n.FileSystems {
				n.FileSystems[i].Value.FreeInodes = 0
			}
		}), "is full", "hm1 hm2 hm3: du -x --inodes /tmp"},
	} {
		d := diagnose.Diagnose(c.world.Facts)
		does := d.Next
		if d.Step.Kind == diagnose.StepManual {
			does = strings.Join(d.Step.Hosts, " ") + ": " + d.Step.Shell
		}
		if !strings.Contains(d.Summary.String(), c.says) || !strings.HasPrefix(does, c.does) {
			t.Errorf("%s: got %q and %q, want %q and %q", name, d.Summary, does, c.says, c.does)
		}
	}
}

func TestSummaryOfAnAlarmStatesTheSize(t *testing.T) {
	for size, want := range map[int64]string{40 << 20: "takes only 1% of its quota", 2 << 30: "has reached the quota"} {
		w := stories.HealthyControlPlane()
		nospace(w)
		for _, m := range []string{"m1", "m2", "m3"} {
			w.Member(m).Live.Value.DBSize = size
		}
		if got := diagnose.Diagnose(w.Facts).Summary.String(); !strings.Contains(got, want) {
			t.Errorf("db of %d bytes: got %q, want %q", size, got, want)
		}
	}
}
