package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// Three of five members are lost, and the cluster is rebuilt from the remaining two.
func TestIntegrationFiveMembersThreeLost(t *testing.T) {
	t.Parallel()
	l := labOf(t, 5)
	l.lose("m3", "m4", "m5")
	l.write()
	if d := l.diagnose(); d.Scenario != "majority-lost" || d.Level.Data != "D1" {
		t.Errorf("diagnosed %+v", d)
	}
	l.brief("recover", "--accept-loss", "unknown").want(t, 0, "rebuild etcd from", "salvor case rollback", "Recovered and verified")
	l.wantAllData()
	if n := len(l.memberList("m5")); n != 5 {
		t.Errorf("m5 lists %d members, want 5", n)
	}
}

// Three of five members keep the quorum. The other two are replaced one at a time, and the cluster
// ID does not change.
func TestIntegrationFiveMembersTwoLost(t *testing.T) {
	t.Parallel()
	l := labOf(t, 5)
	l.lose("m4", "m5")
	l.write()
	l.start("m1", "m2", "m3")
	l.ready("m1", "m2", "m3")
	was := l.status("m1").ClusterID
	l.put("m1", "meanwhile", 5)
	if d := l.diagnose(); d.Scenario != "member-lost" || d.Level.Data != "D0" {
		t.Errorf("diagnosed %+v", d)
	}
	l.brief("recover", "--accept-loss", "unknown").want(t, 0, "CANNOT BE UNDONE", "Recovered and verified")
	l.wantAllData()
	if is := l.status("m5").ClusterID; is != was {
		t.Errorf("the cluster ID changed from %s to %s", was, is)
	}
	if !l.has("m4", "meanwhile", 4) {
		t.Error("m4 lacks what was written before the recovery")
	}
}

// A single member has no peer to recover from. WAL entries after the damage may be lost, and Salvor
// must report the damage.
func TestIntegrationSingleMemberDamagedWAL(t *testing.T) {
	t.Parallel()
	l := labOf(t, 1)
	l.write()
	wals, err := filepath.Glob(filepath.Join(l.node("m1").dataDir, "member", "wal", "*.wal"))
	must(t, err)
	b, err := os.ReadFile(wals[0])
	must(t, err)
	used := len(b)
	for used > 0 && b[used-1] == 0 {
		used--
	}
	for i := used / 2; i < used/2+16; i++ {
		b[i] ^= 0xff
	}
	must(t, os.WriteFile(wals[0], b, 0o600))
	was := tree(t, l.node("m1").dataDir)
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "the write-ahead log is damaged before its end", "Recovered and verified")
	l.wantAllData() // the db already had every write
	wantSameTree(t, was, l.node("m1").dataDir, l.node("m1").dataDir+".salvor-"+filepath.Base(l.lastCase()))
}
