package view

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func onDisk(db cluster.DB, damage ...cluster.Damage) Member {
	return Member{Facts: cluster.MemberFacts{Disk: cluster.Is(cluster.DataDir{State: cluster.DirData, DB: cluster.Is(db), Damage: damage})}}
}

func withLog(l cluster.Log) Member {
	m := onDisk(cluster.DB{})
	m.Facts.Disk.Value.Log = cluster.Is(l)
	return m
}

func TestLineageOrder(t *testing.T) {
	order := []lineage{{serving: true, id: 9}, {listed: 1, id: 8}, {holders: 1, id: 7}, {index: 1, id: 6}, {revision: 1, id: 5}, {id: 1}, {id: 2}}
	for i := range order {
		for j := range order {
			if got := order[i].outranks(&order[j]); got != (i < j) {
				t.Errorf("%+v before %+v = %v, want %v", order[i], order[j], got, i < j)
			}
		}
	}
}

func TestHasOnlyBlankDB(t *testing.T) {
	noLog := cluster.Damage{Kind: cluster.DamageWALMissing}
	answering := onDisk(cluster.DB{Revision: 1}, noLog)
	answering.Facts.Live = cluster.Is(cluster.LiveMember{})
	for i, m := range []Member{
		onDisk(cluster.DB{Revision: 1}, noLog),
		answering,
		onDisk(cluster.DB{Revision: 1}, cluster.Damage{Kind: cluster.DamageWAL}),
		onDisk(cluster.DB{Revision: 2}, noLog),
		onDisk(cluster.DB{ConsistentIndex: 1}, noLog),
		onDisk(cluster.DB{Members: []cluster.MemberEntry{{}}}, noLog),
	} {
		if got := m.HasOnlyBlankDB(); got != (i == 0) {
			t.Errorf("hasOnlyBlankDB(%+v) = %v, want %v", m.Facts.Disk.Value, got, i == 0)
		}
	}
}

func TestWasForcedReadsCommandLine(t *testing.T) {
	for arg, want := range map[string]bool{"--force-new-cluster": true, "-force-new-cluster=true": true, "--force-new-cluster=false": false, "force-new-cluster": false, "--name=m1": false} {
		m := Member{Facts: cluster.MemberFacts{Process: cluster.Is(cluster.ProcessFacts{Command: []string{"etcd", arg}})}}
		if m.WasForced() != want {
			t.Errorf("wasForced with %s = %v, want %v", arg, !want, want)
		}
	}
}

// A db shows which entries are committed only if its member is stopped. Otherwise the db and the WAL
// were read at different times.
func TestCommittedUpTo(t *testing.T) {
	damage := func(k cluster.DamageKind) func(*cluster.MemberFacts) {
		return func(m *cluster.MemberFacts) { m.Disk.Value.Damage = []cluster.Damage{{Kind: k}} }
	}
	for name, x := range map[string]struct {
		change func(*cluster.MemberFacts)
		want   uint64
	}{
		"stopped":         {func(*cluster.MemberFacts) {}, 90},
		"running":         {func(m *cluster.MemberFacts) { m.Process = cluster.Is(cluster.ProcessFacts{Running: true}) }, 80},
		"damaged":         {damage(cluster.DamageDB), 80},
		"another history": {damage(cluster.DamageOtherLog), 80},
	} {
		m := withLog(cluster.Log{Commit: 80, LastIndex: 100})
		m.Facts.Disk.Value.DB.Value.ConsistentIndex = 90
		if x.change(&m.Facts); m.CommittedUpTo() != x.want {
			t.Errorf("%s: up to entry %d, want %d", name, m.CommittedUpTo(), x.want)
		}
	}
}

func TestLineageOfStoppedMembers(t *testing.T) {
	member := func(name string, id cluster.ID, listed ...string) Member {
		m := withLog(cluster.Log{})
		m.Config.Name, m.Facts.Disk.Value.ClusterID = name, cluster.Is(id)
		for _, l := range listed {
			m.Facts.Disk.Value.DB.Value.Members = append(m.Facts.Disk.Value.DB.Value.Members, cluster.MemberEntry{Name: l})
		}
		return m
	}
	for name, members := range map[string][]Member{
		"it lists more of the members": {member("a", 1, "a"), member("b", 1, "b"), member("c", 2, "a", "b", "c")},
		"more of them hold it":         {member("a", 1, "a"), member("b", 2, "b"), member("c", 2, "c")},
	} {
		if got := lineageOf(members); got.Value != 2 {
			t.Errorf("%s: got lineage %s, want 2", name, got.Value)
		}
	}
}

// answeringWith returns a running member of an etcd cluster, with a kube-system UID.
func answeringWith(id cluster.ID, uid string, hasQuorum bool) (m Member) {
	m.Facts.Process = cluster.Is(cluster.ProcessFacts{Running: true})
	m.Facts.Live = cluster.Is(cluster.LiveMember{ClusterID: id, KubeSystemUID: cluster.Is(uid), Linearizable: cluster.Is(hasQuorum)})
	return m
}

func TestPeersOfAnEmptyClusterAreReplacedToo(t *testing.T) {
	var stopped Member
	stopped.Facts.Disk = cluster.Is(cluster.DataDir{ClusterID: cluster.Is(cluster.ID(1))})
	for name, c := range map[string]struct {
		member   Member
		replaced bool
	}{
		"catching up":            {answeringWith(1, "", false), true},
		"stopped":                {stopped, false},
		"with the expected data": {answeringWith(1, "original", false), false},
		"in another cluster":     {answeringWith(2, "", false), false},
		"serving the real one":   {answeringWith(2, "original", true), false},
	} {
		v := Cluster{Lineage: cluster.Is(cluster.ID(1)), Members: []Member{answeringWith(1, "", true), answeringWith(1, "", false), c.member}}
		v.Facts.Config.Identity.KubeSystemUID = "original"
		markReplaced(&v)
		if peer, got := v.Members[1].Replaced, v.Members[2].Replaced; !peer || got != c.replaced {
			t.Errorf("%s: replaced is %t, want %t; for the other peer it is %t", name, got, c.replaced, peer)
		}
	}
}

func TestMembersUsedByAPIServer(t *testing.T) {
	for servers, want := range map[string]string{
		"https://10.0.1.2:2379":                     "m2",
		"https://127.0.0.1:2379":                    "m1",
		"https://localhost:2379":                    "m1",
		"https://10.0.1.2:2379,https://[::1]:2379":  "m2, m1",
		"https://10.0.1.2:2379,://no URL, /no/host": "m2",
		// A URL that leads to no known member may lead to any.
		"https://127.0.0.1:12379": "m1, m2",
		"https://proxy:2379":      "m1, m2",
		"":                        "m1, m2",
	} {
		f := twoHosts()
		f.Hosts[0].Node.Kubernetes.Value.Manifests = manifests(cluster.StaticPod{Name: "other", Command: []string{"other", "--etcd-servers=https://10.0.1.1:2379"}},
			cluster.StaticPod{Name: "kube-apiserver", Command: []string{"kube-apiserver", "--etcd-servers=" + servers}})
		if got := Names(membersUsedBy(New(f), "h1")); got != want {
			t.Errorf("API server on h1 with %q: got %s, want %s", servers, got, want)
		}
	}
}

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
