package failures

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/test/etcds"
)

// TestLogLeftBehind restores a member whose log has a folder of its own, and forgets
// to say so: the new db lies beside the old log.
func TestLogLeftBehind(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	wal := filepath.Join(l.dir, "m3-wal")
	m3 := &l.cfg.Members[2]
	m3.WALDir, m3.Run.Process.Command = wal, append(m3.Run.Process.Command, "--wal-dir="+wal)
	l.start("m1")
	l.start("m2")
	l.start("m3", "--wal-dir="+wal)
	l.await("m3")
	l.put("m3", 10)
	snapshot := filepath.Join(l.dir, "s.db")
	if out, err := l.ctl("m3", "snapshot", "save", snapshot); err != nil {
		t.Fatal(out)
	}
	l.restore("m3", snapshot, l.names("m3")...)
	d := l.shows(diagnose.LogOfOtherLife)
	if d.Scenario != diagnose.MemberLost || d.Level.Data != diagnose.D0 {
		t.Errorf("beside a living quorum: %s %s", d.Scenario, d.Level)
	}

	l.kill("m1", "m2")
	l.must(os.RemoveAll(l.member("m1").DataDir))
	l.must(os.RemoveAll(l.member("m2").DataDir))
	d = l.diagnose()
	if c, ok := d.Chosen(); ok {
		t.Errorf("%s %s: %s is chosen, though the db and the log are two lives", d.Scenario, d.Level, c.ID)
	}
	if c, ok := d.PageRecovery(); !ok || c.DB != "m3" || c.Log != "" || c.Scattered {
		t.Errorf("the db that was restored is not offered as it is: %+v", d.Candidates)
	}
}

// TestRestoredByAnOldTool: an etcdctl 3.4 leaves the members of the life before in
// the db, and an etcd of today never finds itself there.
func TestRestoredByAnOldTool(t *testing.T) {
	l := newLab(t).up()
	l.put("m1", 10)
	snapshot := filepath.Join(l.dir, "s.db")
	if out, err := l.ctl("m1", "snapshot", "save", snapshot); err != nil {
		t.Fatal(out)
	}
	l.kill("m1", "m2", "m3")
	for _, m := range l.cfg.Members {
		l.must(os.RemoveAll(m.DataDir))
		cmd := exec.Command(etcds.Program(t, etcds.V3_4, "etcdctl"), "snapshot", "restore", snapshot, "--data-dir="+m.DataDir, "--name="+m.Name,
			"--initial-cluster="+cluster.InitialCluster(l.cfg.Members), "--initial-cluster-token=again", "--initial-advertise-peer-urls="+m.PeerURLs[0])
		cmd.Env = append(os.Environ(), "ETCDCTL_API=3")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	d := l.shows(diagnose.OldMembers)
	c, _ := d.Chosen()
	if d.Scenario != diagnose.DataDamaged || c.Kind != diagnose.FromSurvivor || !c.Loss.None() {
		t.Errorf("%s %s from %s, loss %+v", d.Scenario, d.Level, c.ID, c.Loss)
	}
}
