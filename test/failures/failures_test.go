package failures

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// Each case damages a fresh copy of one stopped member's files in a different way.
func TestIntegrationDamagedFilesOfStoppedMember(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 30)
	l.kill("m1", "m2", "m3")
	whole := filepath.Join(l.dir, "whole")
	copyDir(t, l.member("m2").DataDir, whole)
	wal := func() string {
		files, err := filepath.Glob(filepath.Join(l.member("m2").WAL(), "*.wal"))
		if err != nil || len(files) == 0 {
			t.Fatalf("no WAL file: %v", err)
		}
		return files[len(files)-1]
	}
	db := l.member("m2").DB()
	write := func(path string, at int64, b []byte) {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		l.must(err)
		defer f.Close()
		_, err = f.WriteAt(b, at)
		l.must(err)
	}
	used := func(path string) int64 { // offset at which the WAL's preallocated zeros begin
		b, err := os.ReadFile(path)
		l.must(err)
		return int64(len(bytes.TrimRight(b, "\x00")))
	}
	for _, c := range []struct {
		name string
		do   func()
		want rules.Code
		not  []rules.Code
	}{
		{"nothing", func() {}, rules.MemberStopped, []rules.Code{rules.WALDamaged, rules.DBDamaged, rules.DataDirLost}},
		{"the last record torn", func() { // a partly written record; earlier records stay intact
			end := (used(wal()) + 7) / 8 * 8
			l.must(os.Truncate(wal(), end))
			write(wal(), end, append([]byte{200, 0, 0, 0, 0, 0, 0, 0}, "\x08\x02\x10\x01 and no more"...))
		}, rules.WALTornTail, []rules.Code{rules.WALDamaged}},
		{"bytes in the middle overwritten", func() { // more than a record's padding, which etcd ignores
			write(wal(), used(wal())/2, bytes.Repeat([]byte{0xff}, 8))
		}, rules.WALDamaged, []rules.Code{rules.WALTornTail}},
		{"the WAL truncated", func() { l.must(os.Truncate(wal(), used(wal())/2)) }, rules.WALBehindDB, nil},
		{"the WAL deleted, the db kept", func() { l.must(os.Remove(wal())) }, rules.WALMissing, nil},
		{"the db deleted", func() { l.must(os.Remove(db)) }, rules.SnapDBMissing, nil},
		{"the db truncated", func() { l.must(os.Truncate(db, 3*4096)) }, rules.DBTruncated, nil},
		{"pages of the db zeroed", func() { write(db, 2*4096, make([]byte, 20*4096)) }, rules.DBDamaged, nil},
		{"the data dir emptied", func() { l.must(os.RemoveAll(l.member("m2").DataDir)); l.must(os.Mkdir(l.member("m2").DataDir, 0o700)) }, rules.DataDirLost, nil},
		{"another program's files", func() {
			l.must(os.RemoveAll(l.member("m2").DataDir))
			l.must(os.Mkdir(l.member("m2").DataDir, 0o700))
			l.must(os.WriteFile(filepath.Join(l.member("m2").DataDir, "lost+found"), nil, 0o600))
		}, rules.DataDirForeign, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			l.t = t
			l.must(os.RemoveAll(l.member("m2").DataDir))
			copyDir(t, whole, l.member("m2").DataDir)
			c.do()
			if c.want == rules.WALTornTail {
				l.withCause(rules.MemberStopped) // etcd repairs a torn tail itself
			}
			if d := l.wantFinding(c.want, c.not...); d.Scenario != diagnose.Stopped || d.Level.Data != diagnose.D0 {
				t.Errorf("with two of three disks intact, got %s %s; want stopped with D0", d.Scenario, d.Level)
			}
		})
	}
	l.t = t
}

// The disks show whether a loss of quorum is temporary or permanent.
func TestIntegrationQuorum(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.kill("m2", "m3")
	d := l.withCause(rules.MemberStopped).wantFinding(rules.QuorumLost, rules.QuorumGone)
	if d.Scenario != diagnose.Stopped || d.Level.Data != diagnose.D0 {
		t.Errorf("temporary: %s %s", d.Scenario, d.Level)
	}
	l.must(os.RemoveAll(l.member("m2").DataDir))
	l.must(os.RemoveAll(l.member("m3").DataDir))
	d = l.withCause(rules.DataDirLost).wantFinding(rules.QuorumGone)
	if d.Scenario != diagnose.MajorityLost || d.Level.Data != diagnose.D1 {
		t.Errorf("permanent: %s %s", d.Scenario, d.Level)
	}
	l.kill("m1")
	l.must(os.RemoveAll(l.member("m1").DataDir))
	if d = l.withCause(rules.DataDirLost).wantFinding(rules.AllMembersLost); d.Scenario != diagnose.AllLost || d.Level.Data != diagnose.D3 {
		t.Errorf("everything: %s %s", d.Scenario, d.Level)
	}
}

// A wiped member is started in the three wrong ways that operators try.
func TestIntegrationWipedMember(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	wipe := func() {
		l.kill("m3")
		l.must(os.RemoveAll(l.member("m3").DataDir))
		l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
	}
	wipe()
	l.wantFinding(rules.DataDirLost)
	l.start("m3", "--initial-cluster-state=new")
	l.awaitExit("m3")
	l.withCause(rules.DataDirLost).wantFinding(rules.AlreadyBootstrapped, rules.WALDamaged, rules.WALMissing, rules.DBDamaged)
	// A newly elected leader sends its whole raft log, and the member then survives. On a busy host
	// this can take several attempts.
	for try := 0; ; try++ {
		wipe()
		l.start("m3", "--initial-cluster-state=existing")
		if l.exitsWithin("m3", 5*time.Second) {
			l.wantFinding(rules.WipedRejoin)
			break
		}
		if try == 5 {
			t.Error("a wiped member with its old identity kept running in all six attempts")
			break
		}
	}
	wipe()
	l.start("m3", "--initial-cluster=m3="+l.member("m3").PeerURLs[0])
	l.await("m3")
	if d := l.wantFinding(rules.SingleMemberBoot); d.Scenario != diagnose.OtherCluster {
		t.Errorf("a cluster of one: %s", d.Scenario)
	}
}

// Learners are added, and a member is removed.
func TestIntegrationMembership(t *testing.T) {
	t.Parallel()
	l := newLab(t).up("--max-learners=2")
	time.Sleep(6 * time.Second) // etcd rejects changes until its members have been connected for 5 s
	if out, err := l.ctl("m1", "member", "add", "m4", "--learner", "--peer-urls=http://127.0.0.1:1"); err != nil {
		t.Fatal(out)
	}
	l.awaitApplied("m2", "m3")
	l.wantFinding(rules.LearnerUnstarted)
	// The cluster gets one more learner than m3's --max-learners allows.
	l.mustCtl("m1", "member", "add", "m5", "--learner", "--peer-urls=http://127.0.0.1:2")
	l.await("m3")
	wait.For(t, "m3 to write the learners into its db", func() bool {
		d, err := datadir.QuickInspect(t.Context(), l.member("m3").DataDir, "")
		return err == nil && len(d.DB.Value.Members) == 5
	})
	l.kill("m3")
	l.start("m3", "--max-learners=1")
	l.awaitExit("m3")
	l.withCause(rules.LearnerUnstarted).wantFinding(rules.EtcdTooManyLearners)
	l.start("m3", "--max-learners=2")
	l.await("m3")
	l.serving(3)
	time.Sleep(6 * time.Second)
	out, err := l.ctl("m1", "member", "list")
	l.must(err)
	id := regexp.MustCompile(`(?m)^([0-9a-f]+), started, m3,`).FindStringSubmatch(out)
	if id == nil {
		t.Fatal(out)
	}
	if out, err := l.ctl("m1", "member", "remove", id[1]); err != nil {
		t.Fatal(out)
	}
	l.awaitExit("m3")
	l.wantFinding(rules.MemberRemoved, rules.DataDirLost)
}

// etcd exits at startup because of a bad flag, a port in use, or an unknown member name.
func TestIntegrationRefusesToStart(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	again := func(flags ...string) {
		l.kill("m3")
		l.must(os.Truncate(l.member("m3").Run.Process.Log, 0))
		l.start("m3", flags...)
		l.awaitExit("m3")
	}
	withSetting := func(flag string) { l.configure("m3", flag); again(flag) }
	withSetting("--experimental-nonsense=true")
	l.wantFinding(rules.EtcdBadFlag)
	withSetting("--listen-client-urls=" + l.member("m1").ClientURLs[0])
	l.wantFinding(rules.PortInUse, rules.EtcdBadFlag)
	again("--data-dir="+l.member("m3").DataDir+"x", "--name=default")
	l.wantFinding(rules.MemberNameUnknown, rules.PortInUse)
}

// Old revisions of one key fill a small quota.
func TestIntegrationQuota(t *testing.T) {
	l := newLab(t)
	for i := range l.cfg.Members {
		l.start(l.cfg.Members[i].Name, "--quota-backend-bytes=4194304")
	}
	l.await("m1")
	value := strings.Repeat("x", 100<<10)
	for i := range 60 {
		if out, err := l.ctl("m1", "put", "big", value+string(rune('a'+i%26))); err != nil {
			if !strings.Contains(out, "space exceeded") {
				t.Fatal(out)
			}
			break
		}
	}
	if d := l.wantFinding(rules.NoSpaceAlarm); d.Scenario != diagnose.NoSpace || d.Cause.Code != rules.NoSpaceAlarm {
		t.Errorf("%s %+v", d.Scenario, d.Cause)
	}
}

// Enabling authentication locks out all clients, while every health check still passes.
func TestIntegrationAuth(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	for _, args := range [][]string{{"user", "add", "root", "--no-password"}, {"user", "grant-role", "root", "root"}, {"auth", "enable"}} {
		if out, err := l.ctl("m1", args...); err != nil {
			t.Fatalf("%v: %s", args, out)
		}
	}
	d := l.wantFinding(rules.AuthLockout)
	if d.Scenario != diagnose.Degraded {
		t.Errorf("%s %s", d.Scenario, d.Level)
	}
}

// restore replaces a member's data dir by running etcdutl snapshot restore.
func (l *lab) restore(n, snapshot string, args ...string) {
	l.t.Helper()
	l.kill(n)
	l.must(os.RemoveAll(l.member(n).DataDir))
	out, err := exec.Command(etcds.Program(l.t, etcds.V3_7, "etcdutl"), append([]string{"snapshot", "restore", snapshot, "--data-dir=" + l.member(n).DataDir}, args...)...).CombinedOutput()
	if err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
}

func (l *lab) restoreFlags(n string) []string {
	return []string{"--name=" + n, "--initial-cluster=" + cluster.InitialCluster(l.cfg.Members), "--initial-cluster-token=failures", "--initial-advertise-peer-urls=" + l.member(n).PeerURLs[0]}
}

// A snapshot is restored by hand in three wrong ways.
func TestIntegrationWrongRestores(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 3)
	first, second := filepath.Join(l.dir, "first.db"), filepath.Join(l.dir, "second.db")
	save := func(to string) {
		if out, err := l.ctl("m1", "snapshot", "save", to); err != nil {
			t.Fatal(out)
		}
	}
	save(first)
	l.put("m1", 5)
	save(second)

	// Each member is restored from its own backup, and one backup is older. etcd raises no alarm.
	l.restore("m1", second, l.restoreFlags("m1")...)
	l.restore("m2", second, l.restoreFlags("m2")...)
	l.restore("m3", first, l.restoreFlags("m3")...)
	l.up()
	d := l.wantFinding(rules.Diverged, rules.CorruptAlarm)
	if d.Scenario == diagnose.Healthy {
		t.Error("diverged members are reported as healthy")
	}

	// The old token is reused, so a member that was not restored still has the same cluster ID.
	l.put("m1", 40)
	l.kill("m1", "m2", "m3")
	l.restore("m1", first, l.restoreFlags("m1")...)
	l.restore("m2", first, l.restoreFlags("m2")...)
	l.start("m1")
	l.start("m2")
	l.await("m1")
	l.wantFinding(rules.SameIDOtherHistory)
	l.kill("m1", "m2")
	f := l.facts()
	d = diagnose.Diagnose(f)
	if began := f.Hosts[0].Members[0].Disk.Value.Log.Value.Restored; d.Scenario != diagnose.Rewound || began != 3 || d.Members[0].State == cluster.StateReverted {
		t.Errorf("all stopped: %s, members %+v, restored at entry %d", d.Scenario, d.Members, began)
	}

	// Without --name and --initial-cluster, each member becomes a separate cluster.
	for _, n := range []string{"m1", "m2", "m3"} {
		l.restore(n, first)
	}
	l.wantFinding(rules.RestoredAlone)
}

// A member's file system is first full and then read-only. The test mounts a tmpfs for it.
func TestIntegrationDisks(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	dir := l.member("m3").DataDir
	l.must(os.Mkdir(dir, 0o700))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=200m"); err != nil {
		t.Skipf("needs the right to mount: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	l.up()
	ballast := filepath.Join(dir, "ballast")
	f, err := os.Create(ballast)
	l.must(err)
	for block := make([]byte, 1<<20); ; {
		if _, err := f.Write(block); err != nil {
			break
		}
	}
	l.must(f.Close())
	l.kill("m3")
	d := l.wantFinding(rules.DiskFull, rules.DiskReadOnly)
	for _, m := range d.Members {
		if m.Name == "m3" && m.State != cluster.StateHeld {
			t.Errorf("m3 is %s", m.State)
		}
	}
	l.must(os.Remove(ballast))
	l.must(syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT|syscall.MS_RDONLY, "size=200m"))
	l.wantFinding(rules.DiskReadOnly, rules.DiskFull)
	l.must(syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size=200m"))
	l.start("m3")
	l.await("m3")
	if d := l.diagnose(); d.Scenario != diagnose.Healthy {
		t.Errorf("after freeing space: %s %v", d.Scenario, d.Findings)
	}
}

// A healthy cluster has no finding above info level.
func TestIntegrationHealthy(t *testing.T) {
	l := newLab(t).up()
	facts := l.facts()
	d := diagnose.Diagnose(facts)
	if d.Scenario != diagnose.Healthy || len(seriousFindings(d)) > 0 || len(d.Unjudged) > 0 {
		t.Errorf("%s %v %v", d.Scenario, d.Findings, d.Unjudged)
	}
	l.keep("", "", facts)
}
