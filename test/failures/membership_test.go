package failures

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// etcd's member list differs from the configuration in several ways.
func TestIntegrationMemberListDrift(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	all := l.cfg
	l.cfg.Members, l.cfg.Hosts = all.Members[:2], all.Hosts[:2]
	l.wantFinding(rules.VoterNotConfigured)
	l.cfg = all
	time.Sleep(6 * time.Second) // etcd rejects changes until its members have been connected for 5 s
	l.mustCtl("m1", "member", "update", l.idOf("m3"), "--peer-urls=http://127.0.0.1:1")
	l.awaitApplied("m2", "m3")
	l.wantFinding(rules.PeerURLDrift)
	l.mustCtl("m1", "member", "update", l.idOf("m3"), "--peer-urls="+l.member("m3").PeerURLs[0])
	// The replacement for a removed member is never promoted from learner.
	l.mustCtl("m1", "member", "remove", l.idOf("m3"))
	l.awaitExit("m3")
	l.wipe("m3")
	l.await("m1") // m3 may have been the leader
	l.mustCtl("m1", "member", "add", "m3", "--learner", "--peer-urls="+l.member("m3").PeerURLs[0])
	l.awaitApplied("m2") // m3 exits if it gets a member list without itself
	l.start("m3", "--initial-cluster-state=existing")
	l.eventually(rules.LearnerWaiting, rules.LearnerUnstarted)
	l.mustCtl("m1", "member", "add", "m4", "--peer-urls=http://127.0.0.1:1")
	l.awaitApplied("m2")
	l.wantFinding(rules.VoterUnstarted)
}

// One member was restored with another cluster token.
func TestIntegrationForeignCluster(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 3)
	first := filepath.Join(l.dir, "first.db")
	l.mustCtl("m1", "snapshot", "save", first)
	names := l.restoreFlags("m3")
	for i := range names {
		names[i] = strings.Replace(names[i], "token=failures", "token=another", 1)
	}
	l.restore("m3", first, names...)
	l.start("m3")
	l.eventually(rules.ClusterIDMismatch, rules.SingleMemberBoot)
}
