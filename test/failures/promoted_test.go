package failures

import (
	"os"
	"reflect"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// upAsLearners starts m1 alone, and then adds and promotes the others, as `kubeadm join` does. flag is for m1.
func (l *lab) upAsLearners(flag string) *lab {
	l.start("m1", "--initial-cluster="+cluster.InitialCluster(l.cfg.Members[:1]), "--strict-reconfig-check=false", flag)
	l.await("m1")
	for i, m := range l.cfg.Members[1:] {
		l.mustCtl("m1", "member", "add", m.Name, "--learner", "--peer-urls="+m.PeerURLs[0])
		l.awaitApplied(l.cfg.Members[i].Name) // the learner exits if it gets a member list without itself
		l.start(m.Name, "--initial-cluster="+cluster.InitialCluster(l.cfg.Members[:i+2]), "--initial-cluster-state=existing")
		wait.For(l.t, "the learner to start", func() bool { return hasFinding(l.diagnose(), rules.LearnerWaiting) })
		wait.For(l.t, "the promotion", func() bool {
			_, err := l.ctl("m1", "member", "promote", l.idOf(m.Name))
			return err == nil
		})
		l.await(m.Name)
	}
	return l
}

// The db of etcd 3.5.1 to 3.5.19 lists promoted members as learners without a name.
func TestIntegrationStoppedMembersWerePromoted(t *testing.T) {
	t.Parallel()
	t.Run("in the WAL", func(t *testing.T) { testPromotedMembers(t, "--snapshot-count=10000") })
	t.Run("in the v2 store", func(t *testing.T) { testPromotedMembers(t, "--snapshot-count=1") })
}

func testPromotedMembers(t *testing.T, flag string) {
	names := []string{"m1", "m2", "m3"}
	l := newLab(t).useVersion(etcds.V3_5_4, names...).upAsLearners(flag)
	l.mustCtl("m1", "member", "update", l.idOf("m3"), "--peer-urls=http://127.0.0.1:1,"+l.member("m3").PeerURLs[0])
	if _, err := l.ctl("m1", "member", "update", l.idOf("m3"), "--peer-urls="+l.member("m2").PeerURLs[0]); err == nil {
		t.Fatal("etcd accepted a peer URL that is in use")
	}
	l.put("m1", 3)
	for _, n := range names {
		l.awaitFlush(n)
	}
	running, _ := l.facts().Member("m1")
	l.kill(names...)
	stopped, _ := l.facts().Member("m1")
	for _, m := range []cluster.MemberFacts{running, stopped} {
		if got, want := m.Disk.Value.DB.Value.Members, running.Live.Value.Members.Value; len(got) != 3 || !reflect.DeepEqual(got, want) {
			t.Errorf("the files list %+v\nbut etcd lists %+v", got, want)
		}
	}
	want := func(when string, scenario diagnose.Scenario, proven bool) {
		t.Helper()
		d := l.diagnose()
		if c, _ := d.Chosen(); d.Scenario != scenario || c.Loss.Proven != proven {
			t.Errorf("%s: got %s (loss proven: %t), want %s (%t)", when, d.Scenario, c.Loss.Proven, scenario, proven)
		}
		if rules.Has(d.Findings, rules.VoterUnstarted, rules.LearnerUnstarted) {
			t.Errorf("%s: got %v, but all members have started", when, codesOf(d))
		}
	}
	want("all are intact", diagnose.Stopped, true)
	all := l.cfg
	l.cfg.Members, l.cfg.Hosts = all.Members[:1], all.Hosts[:1]
	want("only m1 is configured", diagnose.Unreachable, false)
	l.cfg = all
	l.wipe("m2")
	l.wipe("m3")
	want("two are wiped", diagnose.MajorityLost, false)
	l.must(os.RemoveAll(l.member("m1").WAL()))
	if d := l.diagnose(); rules.Has(d.Findings, rules.VoterUnstarted, rules.LearnerUnstarted) {
		t.Errorf("without the WAL: got %v, but all members have started", codesOf(d))
	}
}
