package failures

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// TestIntegrationLists: what a list of members says and the configuration does not.
func TestIntegrationLists(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	all := l.cfg
	l.cfg.Members, l.cfg.Hosts = all.Members[:2], all.Hosts[:2]
	l.shows(diagnose.VoterNotConfigured)
	l.cfg = all
	time.Sleep(6 * time.Second) // etcd refuses changes until its members have known one another for 5 s
	l.mustCtl("m1", "member", "update", l.idOf("m3"), "--peer-urls=http://127.0.0.1:1")
	l.shows(diagnose.PeerURLDrift)
	l.mustCtl("m1", "member", "update", l.idOf("m3"), "--peer-urls="+l.member("m3").PeerURLs[0])
	// A new member in the place of one that was removed waits as a learner.
	l.mustCtl("m1", "member", "remove", l.idOf("m3"))
	l.ended("m3")
	l.anew("m3")
	l.await("m1") // m3 may have led
	l.mustCtl("m1", "member", "add", "m3", "--learner", "--peer-urls="+l.member("m3").PeerURLs[0])
	l.start("m3", "--initial-cluster-state=existing")
	l.eventually(diagnose.LearnerWaiting, diagnose.LearnerUnstarted)
	l.mustCtl("m1", "member", "add", "m4", "--peer-urls=http://127.0.0.1:1")
	l.shows(diagnose.VoterUnstarted)
}

// TestIntegrationForeignCluster: a member that was given another cluster's identity.
func TestIntegrationForeignCluster(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 3)
	first := filepath.Join(l.dir, "first.db")
	l.mustCtl("m1", "snapshot", "save", first)
	names := l.names("m3")
	for i := range names {
		names[i] = strings.Replace(names[i], "token=failures", "token=another", 1)
	}
	l.restore("m3", first, names...)
	l.start("m3")
	l.eventually(diagnose.ClusterIDMismatch, diagnose.SingleMemberBoot)
}
