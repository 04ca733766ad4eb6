package failures

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// TestRewound: everything was restored from an older snapshot, and a newer one
// of the same cluster shows it.
func TestRewound(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	first, place := filepath.Join(l.dir, "first.db"), filepath.Join(l.dir, "backups")
	l.must(os.Mkdir(place, 0o700))
	l.mustCtl("m1", "snapshot", "save", first)
	l.put("m1", 40)
	l.mustCtl("m1", "snapshot", "save", filepath.Join(place, "second.db"))
	l.kill("m1", "m2", "m3")
	for _, n := range []string{"m1", "m2", "m3"} {
		l.restore(n, first, l.names(n)...)
	}
	l.up()
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: place}}
	l.shows(diagnose.HistoryRewound)
}

// TestOldFiles: files that were put back from an older copy.
func TestOldFiles(t *testing.T) {
	t.Parallel()
	l := newLab(t).up("--snapshot-count=10")
	old := filepath.Join(l.dir, "old")
	l.kill("m3")
	copyOf(t, l.member("m3").DataDir, old)
	// The leader that knows how far m3 had come must still lead: m3 did not,
	// and the others stay.
	for try := 0; ; try++ {
		l.start("m3", "--snapshot-count=10")
		l.await("m3")
		l.put("m1", 30)
		l.kill("m3")
		l.must(os.RemoveAll(l.member("m3").DataDir))
		copyOf(t, old, l.member("m3").DataDir)
		l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
		l.start("m3", "--snapshot-count=10")
		if l.ends("m3", 5*time.Second) {
			l.shows(diagnose.LogLostEntries, diagnose.WipedRejoin)
			break
		}
		if try == 5 {
			t.Error("a member whose log was put back from an older copy lives, six times")
			break
		}
	}
	// An old db under a newer log that begins after it.
	l.kill("m2")
	db := filepath.Join(old, "member", "snap", "db")
	data, err := os.ReadFile(db)
	l.must(err)
	l.must(os.WriteFile(l.member("m2").DB(), data, 0o600))
	l.kill("m1")
	l.shows(diagnose.DBBehindLog)
}

// TestStands: processes that are there and do not work.
func TestStands(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.must(l.run["m3"].Process.Signal(syscall.SIGSTOP))
	d := l.shows(diagnose.MemberStuck)
	if want := fmt.Sprintf("`kill -CONT %d`", l.run["m3"].Process.Pid); !strings.Contains(fmt.Sprint(d.Findings), want) {
		t.Errorf("nothing says %s: %v", want, d.Findings)
	}
	l.must(l.run["m3"].Process.Signal(syscall.SIGCONT))
	l.serving(3)
}

// TestIntegrationFullOfData fills the quota with what is in use. The quota is large enough
// that the pages which a write has just left do not matter.
func TestIntegrationFullOfData(t *testing.T) {
	l := newLab(t).up("--quota-backend-bytes=16777216")
	value := strings.Repeat("x", 100<<10)
	for i := range 200 {
		if i < 110 || !found(l.diagnose(), diagnose.NearQuota) {
			l.mustCtl("m1", "put", "near-"+strconv.Itoa(i), value)
			continue
		}
		l.shows(diagnose.NearQuota, diagnose.NoSpaceAlarm)
		break
	}
	for i := range 200 {
		if out, err := l.ctl("m1", "put", "full-"+strconv.Itoa(i), value); err != nil {
			if !strings.Contains(out, "space exceeded") {
				t.Fatal(out)
			}
			break
		}
	}
	l.under(diagnose.NoSpaceAlarm).eventually(diagnose.QuotaFullOfData)
	// Put back, it would be as full.
	for i := range l.cfg.Members {
		p := l.cfg.Members[i].Run.Process
		p.Command = append(p.Command, "--quota-backend-bytes=16777216")
	}
	l.snapshotAndLose()
	l.under(diagnose.DataDirLost).shows(diagnose.HazardQuota)
}

// TestCorruptAlarm: members that differ, and an etcd that is told to look. It
// only sees what differs at the same revision.
func TestCorruptAlarm(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	base, one, other := filepath.Join(l.dir, "base.db"), filepath.Join(l.dir, "one.db"), filepath.Join(l.dir, "other.db")
	l.put("m1", 3)
	l.mustCtl("m1", "snapshot", "save", base)
	l.mustCtl("m1", "put", "key", "one value")
	l.mustCtl("m1", "snapshot", "save", one)
	out, err := exec.Command(etcds.Program(t, etcds.V3_7, "etcdutl"), "snapshot", "restore", base, "--data-dir="+l.member("m1").DataDir+"-other").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	l.kill("m1", "m2", "m3")
	l.start("m1", "--data-dir="+l.member("m1").DataDir+"-other", "--name=default", "--force-new-cluster")
	for last := range wait.Attempts() {
		out, err := l.ctl("m1", "put", "key", "another value", "--dial-timeout=2s", "--command-timeout=3s")
		if err == nil {
			break
		}
		if last {
			t.Fatal(out)
		}
	}
	l.mustCtl("m1", "snapshot", "save", other)
	for n, s := range map[string]string{"m1": one, "m2": one, "m3": other} {
		l.restore(n, s, l.names(n)...)
	}
	for _, m := range l.cfg.Members { // the alarm may come before any write
		l.start(m.Name, "--corrupt-check-time=1s")
	}
	l.eventually(diagnose.CorruptAlarm)
}
