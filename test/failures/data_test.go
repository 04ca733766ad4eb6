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
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// All members were restored from an old snapshot. A newer snapshot of the same cluster reveals it.
func TestIntegrationRewound(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	first, place := filepath.Join(l.dir, "first.db"), filepath.Join(l.dir, "backups")
	l.must(os.Mkdir(place, 0o700))
	l.mustCtl("m1", "snapshot", "save", first)
	l.put("m1", 40)
	l.mustCtl("m1", "snapshot", "save", filepath.Join(place, "second.db"))
	l.kill("m1", "m2", "m3")
	for _, n := range []string{"m1", "m2", "m3"} {
		l.restore(n, first, l.restoreFlags(n)...)
	}
	l.up()
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: place}}
	l.wantFinding(rules.HistoryRewound)
}

// A member's files were replaced with an older copy.
func TestIntegrationOldFiles(t *testing.T) {
	t.Parallel()
	l := newLab(t).up("--snapshot-count=10")
	old := filepath.Join(l.dir, "old")
	l.kill("m3")
	copyDir(t, l.member("m3").DataDir, old)
	// The test needs the leader that remembers m3's progress to stay leader, so only m3 is restarted.
	for try := 0; ; try++ {
		l.start("m3", "--snapshot-count=10")
		l.await("m3")
		l.put("m1", 30)
		l.kill("m3")
		l.must(os.RemoveAll(l.member("m3").DataDir))
		copyDir(t, old, l.member("m3").DataDir)
		l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
		l.start("m3", "--snapshot-count=10")
		if l.exitsWithin("m3", 5*time.Second) {
			l.wantFinding(rules.LogLostEntries, rules.WipedRejoin)
			break
		}
		if try == 5 {
			t.Error("a member with an old copy of its WAL kept running in all six attempts")
			break
		}
	}
	// An old db is combined with a newer WAL that starts after it.
	l.kill("m2")
	db := filepath.Join(old, "member", "snap", "db")
	data, err := os.ReadFile(db)
	l.must(err)
	l.must(os.WriteFile(l.member("m2").DB(), data, 0o600))
	l.kill("m1")
	l.wantFinding(rules.DBBehindLog)
}

// A member's process exists but is suspended.
func TestIntegrationSuspendedProcess(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.must(l.run["m3"].Process.Signal(syscall.SIGSTOP))
	_, err := syscall.Wait4(l.run["m3"].Process.Pid, nil, syscall.WUNTRACED, nil) // it stops only when it is next scheduled
	l.must(err)
	d := l.wantFinding(rules.MemberStuck)
	if want := fmt.Sprintf("`kill -CONT %d`", l.run["m3"].Process.Pid); !strings.Contains(fmt.Sprint(d.Findings), want) {
		t.Errorf("no finding contains %s: %v", want, d.Findings)
	}
	l.must(l.run["m3"].Process.Signal(syscall.SIGCONT))
	l.serving(3)
}

// The quota is filled with live data.
func TestIntegrationQuotaFullOfLiveData(t *testing.T) {
	const quota = 16 << 20
	flag := "--quota-backend-bytes=" + strconv.Itoa(quota)
	l := newLab(t).up(flag)
	value := strings.Repeat("x", 100<<10)
	for i := range 200 {
		if i < 110 || !hasFinding(l.diagnose(), rules.NearQuota) {
			l.mustCtl("m1", "put", "near-"+strconv.Itoa(i), value)
			continue
		}
		l.wantFinding(rules.NearQuota, rules.NoSpaceAlarm)
		break
	}
	// At the first alarm, 10 to 20% of the db are free pages, depending on how etcd batched the writes.
	// The operator reclaims them, and the db fills up again.
	for i := 0; ; i++ {
		out, err := l.ctl("m1", "put", "full-"+strconv.Itoa(i), value)
		if err == nil {
			continue
		}
		if !strings.Contains(out, "space exceeded") {
			t.Fatal(out)
		}
		if live := etcd.Live(wait.Context(t), l.member("m1"), l.cfg.Client).Value; live.DBInUse > quota*85/100 && live.DBSize > quota*95/100 {
			break
		}
		l.mustCtl("m1", "defrag", "--cluster")
		l.mustCtl("m1", "alarm", "disarm")
	}
	l.withCause(rules.NoSpaceAlarm).eventually(rules.QuotaFullOfData)
	// A restored snapshot would be just as full.
	for i := range l.cfg.Members {
		p := l.cfg.Members[i].Run.Process
		p.Command = append(p.Command, flag)
	}
	l.snapshotAndLose()
	l.withCause(rules.DataDirLost).wantFinding(rules.HazardQuota)
}

// The members differ, and etcd's periodic corruption check is enabled. That check only detects
// differences at the same revision.
func TestIntegrationCorruptAlarm(t *testing.T) {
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
		l.restore(n, s, l.restoreFlags(n)...)
	}
	for _, m := range l.cfg.Members { // the alarm may come before any write
		l.start(m.Name, "--corrupt-check-time=1s")
	}
	l.eventually(rules.CorruptAlarm)
}
