package rules

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// twoHosts returns the SSH hosts h1 and h2, each with a member and Kubernetes.
func twoHosts() cluster.Facts {
	var f cluster.Facts
	for _, n := range []string{"1", "2"} {
		f.Config.Hosts = append(f.Config.Hosts, cluster.Host{Name: "h" + n, Via: cluster.ViaSSH, Address: "ssh" + n})
		f.Config.Members = append(f.Config.Members, cluster.Member{Name: "m" + n, Host: "h" + n,
			PeerURLs: []string{"https://10.0.0." + n + ":2380"}, ClientURLs: []string{"https://10.0.1." + n + ":2379"}})
		f.Hosts = append(f.Hosts, cluster.HostFacts{Name: "h" + n, Reached: cluster.Is(cluster.HostInfo{}),
			Node: cluster.NodeFacts{Kubernetes: cluster.Is(cluster.KubernetesFacts{Present: true})}})
	}
	return f
}

func manifests(pods ...cluster.StaticPod) cluster.Known[[]cluster.Manifest] {
	var out []cluster.Manifest
	for _, p := range pods {
		out = append(out, cluster.Manifest{Path: "/k/manifests/" + p.Name, Pod: cluster.Is(p)})
	}
	return cluster.Is(out)
}

func TestAdaptManifestNeedsHostAddresses(t *testing.T) {
	const address, name = `s/\b10\.0\.0\.1\b/10.0.0.2/g`, `; s/\bh1\b/h2/g`
	peer := func(i int, urls ...string) func(*cluster.Config) {
		return func(c *cluster.Config) { c.Members[i].PeerURLs = urls }
	}
	for what, x := range map[string]struct {
		change func(*cluster.Config)
		want   string // the sed script, or "" for no command
	}{
		"by the members' addresses":      {func(*cluster.Config) {}, address + name},
		"by the API server's first":      {func(c *cluster.Config) { c.Kubernetes.Nodes = []cluster.Node{{Host: "h2", API: "https://api2:6443"}} }, `s/\b10\.0\.0\.1\b/api2/g` + name},
		"a name with sed metacharacters": {func(c *cluster.Config) { c.Kubernetes.Nodes = []cluster.Node{{Host: "h2", Name: "a&b"}} }, address},
		"from no address":                {peer(0), ""},
		"to no address":                  {peer(1), ""},
		"to the loopback":                {peer(1, "https://127.0.0.1:2380"), ""},
		"from localhost":                 {peer(0, "https://localhost:2380"), ""},
	} {
		f := twoHosts()
		f.Hosts[0].Node.Kubernetes.Value.Manifests = manifests(cluster.StaticPod{Name: "etcd"})
		x.change(&f.Config)
		command := adaptManifestCommand(view.New(f), "h2", "etcd")
		if !strings.Contains(command, "{"+x.want+"}") && command+x.want != "" {
			t.Errorf("%s: %q, want %s in it", what, command, x.want)
		}
		if own := adaptManifestCommand(view.New(f), "h1", "etcd"); own != "" {
			t.Errorf("%s: got a command that copies from the host itself: %s", what, own)
		}
	}
}

func TestAddressesForHost(t *testing.T) {
	f := twoHosts()
	f.Config.Members[0].ClientURLs = append(f.Config.Members[0].ClientURLs, "https://127.0.0.1:2379")
	if got, want := addressesFor(view.New(f), "h1"), []string{"ssh1", "10.0.0.1", "10.0.1.1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if v := view.New(f); !hasMember(v, "h1") || hasMember(v, "worker") {
		t.Errorf("h1 has a member: %v, a worker has: %v", hasMember(v, "h1"), hasMember(v, "worker"))
	}
}

func TestQuotaFromCommandLine(t *testing.T) {
	for flag, want := range map[string]int64{"4096": 4096, "0": defaultQuota, "-1": math.MaxInt64, "much": defaultQuota} {
		command := []string{"etcd", "--quota-backend-bytes=" + flag}
		if got := quotaOf(view.Member{Facts: cluster.MemberFacts{Process: cluster.Is(cluster.ProcessFacts{Command: command})}}); got != want {
			t.Errorf("%s: %d, want %d", flag, got, want)
		}
	}
	f := twoHosts()
	f.Hosts[0].Node.Kubernetes.Value.Manifests = manifests(cluster.StaticPod{Name: "etcd", Command: []string{"etcd", "--quota-backend-bytes=4096"}})
	if got, _, _ := lowestQuota(view.New(f)); got != 4096 {
		t.Errorf("from the manifest of a stopped member: got %d, want 4096", got)
	}
}

func TestKubeletIdle(t *testing.T) {
	for state, want := range map[string]bool{"inactive loaded": true, "inactive ": true, "inactive masked": false, "failed loaded": false} {
		f := twoHosts()
		active, load, _ := strings.Cut(state, " ")
		f.Hosts[0].Node.Kubernetes.Value.Kubelet = cluster.Is(cluster.ServiceFacts{Active: "active"})
		f.Hosts[1].Node.Kubernetes.Value.Kubelet = cluster.Is(cluster.ServiceFacts{Active: active, Load: load})
		if got := kubeletIdle(view.New(f), "h2"); got != want {
			t.Errorf("%s: kubeletIdle = %v, want %v", state, got, want)
		}
	}
}

func TestAPIFailsOnlyEtcd(t *testing.T) {
	for failed, want := range map[string]bool{"etcd etcd-readiness": true, "etcd informer-sync": false, "": false} {
		f := twoHosts()
		f.Hosts[0].Node.APIServers = []cluster.APIServer{{Direct: true, Layer: cluster.LayerHTTP, Ready: cluster.Is(cluster.APIHealth{Failed: strings.Fields(failed)})}}
		if v := view.New(f); apiFailsOnlyEtcd(v, "h1") != want || apiFailsOnlyEtcd(v, "h2") {
			t.Errorf("h1 fails %q: got %v for h1 and %v for h2, want %v and false", failed, apiFailsOnlyEtcd(v, "h1"), apiFailsOnlyEtcd(v, "h2"), want)
		}
	}
}

// The message is extracted from a log line, whatever format wraps it.
func TestLogMessageExtraction(t *testing.T) {
	for line, want := range map[string]string{
		`2026-01-02T03:04:04.281Z stderr F {"level":"warn","ts":"2026-01-02T03:04:04.28Z","caller":"etcdserver/raft.go:390","msg":"leader failed to send out heartbeat on time","to":"e7","heartb…`: "leader failed to send out heartbeat on time",
		`{"level":"fatal","msg":"failed to \"open\" wal","error":"no space left on device"}`:                                                                                                        `failed to "open" wal: no space left on device`,
		`2026-01-02T03:04:04.2Z stderr F E0102 03:04:05.678901       1 run.go:72] "command failed" err="unknown flag: --x"`:                                                                         `"command failed" err="unknown flag: --x"`,
		`panic: freepages: failed to get all reachable pages`:                                                                                                                                       `panic: freepages: failed to get all reachable pages`,
		`{"level":"fatal","msg":"too low","limit":100,"recommended-limit":150}`:                                                                                                                     "too low (limit 100, recommended-limit 150)",
		`{"level":"warn"}`: `{"level":"warn"}`,
		``:                 ``,
	} {
		if got := (logMatch{logged: cluster.LogMatch{Sample: line}}).message(); got != want {
			t.Errorf("%s\ngot %q, want %q", line, got, want)
		}
	}
}

func TestOnlyEtcdsExitCodesAreExplained(t *testing.T) {
	for _, component := range []string{"etcd", "kubelet"} {
		for exit, words := range map[int]string{1: "a fatal error", 2: "an unknown flag"} {
			r := cluster.Run{Component: component}
			r.Last.Value.Exit = exit
			if got := describeExit(r).String(); strings.Contains(got, words) != (component == "etcd") {
				t.Errorf("%s: got %q, want %q only for etcd", component, got, words)
			}
		}
	}
}

func TestMemberOfAnotherClusterIsNoReference(t *testing.T) {
	v := view.Cluster{Lineage: cluster.Is(cluster.ID(1)), Members: []view.Member{answeringWith(2, "", true), answeringWith(1, "", true)}}
	if got := referenceMembers(v); len(got) != 1 || !v.SameLineage(got[0]) {
		t.Errorf("got %d members, want only the one of cluster 1", len(got))
	}
}

// answeringWith returns a running member of an etcd cluster, with a kube-system UID.
func answeringWith(id cluster.ID, uid string, hasQuorum bool) (m view.Member) {
	m.Facts.Process = cluster.Is(cluster.ProcessFacts{Running: true})
	m.Facts.Live = cluster.Is(cluster.LiveMember{ClusterID: id, KubeSystemUID: cluster.Is(uid), Linearizable: cluster.Is(hasQuorum)})
	return m
}
