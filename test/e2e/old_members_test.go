package e2e

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/test/ports"
)

// identity holds the properties of a cluster that an old member could disturb.
type identity struct {
	Cluster cluster.ID
	Leader  cluster.ID
	Members string
	Term    uint64
}

// clusterState returns the identity that all members agree on, and the revision.
func (l *lab) clusterState(names ...string) (identity, int64) {
	l.t.Helper()
	l.ready(names[0]) // after a linearizable read, a follower has applied all acknowledged writes
	leader := l.leader(names...)
	s := l.status(names[0])
	var list []string
	for _, m := range l.memberList(names[0]) {
		list = append(list, m.ID.String()+" "+m.Name)
	}
	return identity{s.ClusterID, leader, strings.Join(list, ", "), s.Term}, s.Revision
}

// addOldMember defines a member on a data dir that was lost or moved aside. It has its old identity
// and peer list, but listens on other ports because the new member uses the old ones.
func (l *lab) addOldMember(of, dataDir string) string {
	l.t.Helper()
	old := *l.node(of)
	other := ports.Several(l.t, 2)
	home := l.t.TempDir()
	old.listensElsewhere, old.listen, old.unconfigured = true, [2]int{other[0], other[1]}, true
	old.dataDir, old.log, old.file, old.stateDir = dataDir, home+"/old.log", home+"/old.json", home+"/state"
	old.initialCluster = cluster.InitialCluster(l.initialMembers())
	name := "old-" + of
	l.writeEtcd(&old) // the file must contain the original member name
	old.name = name
	l.nodes = append(l.nodes, &old)
	l.t.Cleanup(func() { l.kill(name) })
	return name
}

// rebuilt returns a cluster that lost the data dirs of m2 and m3 and was recovered from m1, along
// with the three old data dirs.
func rebuilt(t *testing.T) (*lab, map[string]string) {
	t.Helper()
	l := labOf(t, 3)
	l.write()
	old := l.lose("m2", "m3")
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	asides, err := os.ReadDir(l.dir + "/m1")
	must(t, err)
	for _, e := range asides {
		if e.IsDir() && strings.HasPrefix(e.Name(), "etcd.salvor-") {
			old["m1"] = l.dir + "/m1/" + e.Name()
		}
	}
	if old["m1"] == "" {
		t.Fatal("m1's old data dir was not moved aside")
	}
	return l, old
}

// wantLockedOut watches old members for several election timeouts. They must never have a leader or
// serve a client.
func (l *lab) wantLockedOut(names ...string) {
	l.t.Helper()
	for _, name := range names {
		l.eventually(func() bool { return strings.Contains(l.tail(name), "cluster ID mismatch") || len(l.pids(name)) == 0 },
			func() string { return name + " was never refused by the new members:\n" + l.tail(name) })
	}
	for end := time.Now().Add(severalElections); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, name := range names {
			if len(l.pids(name)) == 0 {
				l.t.Fatalf("%s exited, so the test cannot observe it:\n%s", name, l.tail(name))
			}
			// Without a leader, etcd either does not open its client port or reports leader 0.
			if s, err := l.dial(name).Status(within(l.t, 300*time.Millisecond)); err == nil && s.Leader != 0 {
				l.t.Fatalf("%s has leader %s", name, s.Leader)
			}
		}
	}
	for _, name := range names {
		if k := l.dial(name).Linearizable(within(l.t, election)); k.OK && k.Value {
			l.t.Errorf("%s serves linearizable reads", name)
		}
		if _, err := l.dial(name).PutAndWatch(within(l.t, election), "/registry/stolen", "x", time.Hour); err == nil {
			l.t.Errorf("%s accepts writes", name)
		}
	}
}

// wantUndisturbed checks that the new cluster has not changed. The revision may grow by one, because
// the lease of the canary key may have expired.
func (l *lab) wantUndisturbed(was identity, rev int64, names ...string) {
	l.t.Helper()
	is, now := l.clusterState(names...)
	if is != was {
		l.t.Errorf("the new cluster has changed:\nwas %+v\nis  %+v", was, is)
	}
	if now != rev && now != rev+1 {
		l.t.Errorf("the new cluster's revision went from %d to %d", rev, now)
	}
	for _, n := range names {
		if !l.has(n, "before", keys-1) {
			l.t.Errorf("%s has lost a key", n)
		}
	}
}

// All old members start again while the new ones run. Although they are a majority of the old
// cluster, they must not join a cluster or serve clients.
func TestIntegrationOldMembersStayOut(t *testing.T) {
	t.Parallel()
	l, old := rebuilt(t)
	l.put("m2", "after", 3)
	was, rev := l.clusterState("m1", "m2", "m3")
	var oldMembers []string
	for _, name := range []string{"m1", "m2", "m3"} {
		oldMembers = append(oldMembers, l.addOldMember(name, old[name]))
	}
	l.start(oldMembers[1], oldMembers[2])
	l.start(oldMembers[0])
	l.wantLockedOut(oldMembers...)
	l.wantUndisturbed(was, rev, "m1", "m2", "m3")
	l.salvor("diagnose").want(t, 0, "healthy")
}

// An old member starts before any new one, on its original ports. If the cluster token were reused,
// it could become the leader of the new members.
func TestIntegrationOldMemberStartsFirst(t *testing.T) {
	t.Parallel()
	l, old := rebuilt(t)
	l.put("m2", "after", 3)
	was, rev := l.clusterState("m1", "m2", "m3")
	l.kill("m1", "m2", "m3")
	first := l.addOldMember("m1", old["m1"])
	n := l.node(first)
	n.listen = [2]int{n.client, n.peer}
	n.name = "m1"
	l.writeEtcd(n)
	n.name = first
	l.start(first)
	time.Sleep(2 * election)
	l.start("m2", "m3")
	l.ready("m2", "m3")
	l.wantLockedOut(first)
	if is, now := l.clusterState("m2", "m3"); is.Cluster != was.Cluster || is.Members != was.Members || now < rev || now > rev+1 {
		t.Errorf("the new cluster has changed:\nwas %+v at %d\nis  %+v at %d", was, rev, is, now)
	}
	if lead := l.leader("m2", "m3"); lead != l.status("m2").MemberID && lead != l.status("m3").MemberID {
		t.Errorf("the leader %s is neither m2 nor m3", lead)
	}
	l.put("m2", "later", 2)
	l.kill(first)
	l.start("m1")
	l.ready("m1", "m2", "m3")
	if is, _ := l.clusterState("m1", "m2", "m3"); is.Cluster != was.Cluster || is.Members != was.Members {
		t.Errorf("the new cluster has changed:\nwas %+v\nis  %+v", was, is)
	}
	if !l.has("m1", "after", 2) || !l.has("m1", "later", 1) {
		t.Error("m1 lacks the writes made after the recovery")
	}
}
