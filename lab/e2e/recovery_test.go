package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/lab/layout/binary"
	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

// killEtcd stops etcd's supervisor on the machines, and kills etcd with SIGKILL.
func (b *bench) killEtcd(machines ...string) {
	b.Helper()
	if b.layout == state.K3s {
		for _, m := range machines {
			b.shell(m, killK3s)
		}
		return
	}
	unit := "kubelet"
	if b.layout == "external" {
		unit = "etcd"
	}
	for _, m := range machines {
		if out, err := b.on(m, "systemctl stop "+unit+"; for p in $(pidof etcd); do kill -9 $p; done; sleep 0.3; ! pidof etcd"); err != nil {
			b.Fatalf("kill etcd on %s: %v: %s", m, err, out)
		}
	}
}

// dataDir returns the members' data dir.
func (b *bench) dataDir() string {
	if b.layout == state.K3s {
		return k3s.EtcdDir
	}
	return "/var/lib/etcd"
}

// wipeDataDirs kills etcd on the machines and empties their data dirs. The supervisors are stopped,
// so etcd does not restart by itself.
func (b *bench) wipeDataDirs(machines ...string) {
	b.Helper()
	b.killEtcd(machines...)
	for _, m := range machines {
		if out, err := b.on(m, "find "+b.dataDir()+" -mindepth 1 -delete"); err != nil {
			b.Fatalf("wipe %s: %v: %s", m, err, out)
		}
	}
}

func TestStopped(t *testing.T) {
	b := newBench(t)
	b.killEtcd(b.controlPlanes()...)
	b.ledger.close()
	b.init()
	b.awaitScenario("stopped")
	b.recover()
	b.checkRecovered()
}

// TestMemberLost: the other two control plane nodes keep serving during the repair.
func TestMemberLost(t *testing.T) {
	b := newBench(t)
	healthy := func() (pids string) {
		for _, m := range []string{b.controlPlanes()[0], b.controlPlanes()[2]} {
			out, err := b.on(m, "pidof etcd && pidof kube-apiserver")
			b.must(err)
			pids += m + ": " + strings.Join(strings.Fields(out), " ") + "; "
		}
		return pids
	}
	before := healthy()
	b.wipeDataDirs(b.controlPlanes()[1])
	b.init()
	b.awaitScenario("member-lost")
	written := len(b.ledger.acknowledged())
	b.recover()
	b.ledger.close()
	if after := healthy(); after != before || len(b.ledger.acknowledged()) == written {
		t.Errorf("the healthy nodes were restarted, or took no write during the repair: PIDs before %s after %s", before, after)
	}
	b.logMeasurement("longest gap between writes: %.1f s", b.ledger.gap().Seconds())
	b.checkRecovered()
}

func TestMajorityLost(t *testing.T) {
	b := newBench(t)
	b.wipeDataDirs(b.controlPlanes()[1:]...)
	b.ledger.close()
	b.init()
	b.awaitScenario("majority-lost")
	b.recover()
	b.checkRecovered()
}

// TestPowerCut cuts the power of all control plane machines. One comes back with a torn WAL and
// another with a damaged db.
func TestPowerCut(t *testing.T) {
	b := newBench(t)
	p := b.controlPlanes()
	// A real power cut tears only a record that was not yet synced. tear-wal destroys a
	// synced one, so its member stops first. A write can still be lost if that member was the
	// leader and a follower lagged.
	b.killEtcd(p[1], p[0], p[2])
	b.ledger.close()
	b.inject("power-cut", p...)
	b.inject("tear-wal", p[1])
	b.inject("flip-db", p[2])
	b.run("lab", append([]string{"power", "on"}, p...)...)
	b.init()
	d := b.diagnose()
	t.Logf("seen: %s", d.Summary.En)
	// The flipped value shows only when members are compared. The repair then depends on
	// the order in which they started, so the test runs the commands that Salvor prints.
	args := []string{"recover"}
	for attempt := 1; ; attempt++ {
		begin := time.Now()
		_, said, err := b.try("salvor", append(args, "--yes", "--accept-loss", "unknown")...)
		if err == nil {
			b.checkVerdict(begin)
			break
		}
		t.Logf("salvor %s: %v: %s", strings.Join(args, " "), err, lastLines(said, 10))
		if attempt == 3 {
			t.Fatal("three commands did not repair the cluster")
		}
		args = b.nextRepair(b.members()[0])
	}
	b.checkRecovered()
}

// TestAllLost restores a snapshot after all data dirs are wiped. Only the writes made after the
// snapshot may be lost.
func TestAllLost(t *testing.T) {
	b := newBench(t)
	const dir = "/var/backups/etcd"
	kept := b.ledger.acknowledged()
	b.snapshot(b.controlPlanes()[0], dir)
	time.Sleep(2 * time.Second)
	b.wipeDataDirs(b.controlPlanes()...)
	b.ledger.close()
	b.init(dir)
	b.awaitScenario("all-lost")
	b.recover()
	b.nodesReady()
	b.ledger.checkKept(kept)
	b.scaleUp()
}

// snapshot takes a snapshot of a running member and stores it in a directory on its machine.
func (b *bench) snapshot(host, dir string) {
	b.Helper()
	m, err := b.lab.Find(host)
	if err != nil {
		b.Fatal(err)
	}
	local, to := filepath.Join(b.dir, "snapshot"), state.Site().Root(m)+dir
	b.saveSnapshot(m, filepath.Join(local, "s.db"))
	b.must(errors.Join(os.RemoveAll(to), os.MkdirAll(to, 0o700)))
	b.must(os.CopyFS(to, os.DirFS(local)))
}

// saveSnapshot saves a snapshot of a running member to a file on the operator's host.
func (b *bench) saveSnapshot(m machine.Machine, file string) {
	b.Helper()
	root, files := state.Site().Root(m), stackedClient(m)
	if b.layout == state.Binary {
		pki := root + binary.Certificates
		files = cluster.TLS{CA: pki + "/ca.pem", Cert: pki + "/etcd.pem", Key: pki + "/etcd-key.pem"}
	}
	if b.layout == "external" || b.layout == state.Docker {
		pki := root + "/etc/ssl/etcd/ssl/"
		files = cluster.TLS{CA: pki + "ca.pem", Cert: pki + "admin-" + m.Name + ".pem", Key: pki + "admin-" + m.Name + "-key.pem"}
	}
	if b.layout == state.K3s {
		files = k3sClient(m)
	}
	c, err := etcd.Dial(b.ctx, []string{"https://" + m.Addr + ":2379"}, files)
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	b.must(os.MkdirAll(filepath.Dir(file), 0o700))
	_, err = c.SaveSnapshot(b.ctx, file, nil)
	b.must(err)
}

// TestMachineDead wipes two data dirs, and one of those machines stays off. The cluster must
// recover without it, and add it back when it returns.
func TestMachineDead(t *testing.T) {
	b := newBench(t)
	p := b.controlPlanes()
	b.wipeDataDirs(p[1:]...)
	b.ledger.close()
	b.syncDisks(p[2])
	b.inject("power-cut", p[2])
	b.init()
	begin := time.Now()
	b.diagnose()
	b.logMeasurement("diagnose with a dead machine: %.1f s", time.Since(begin).Seconds())
	b.recover("--gone", p[2])
	b.ledger.check()
	b.run("lab", "power", "on", p[2])
	b.init() // discover the machine that was unreachable before
	// With a systemd unit, etcd starts on the empty data dir and forms a separate cluster. A static
	// pod may not have started yet.
	b.awaitScenario("member-lost", "impostor")
	b.recover()
	b.checkRecovered()
}

// TestResumed kills the coordinator at three points. Each time, a new coordinator resumes the case
// using only the state stored on the machines.
func TestResumed(t *testing.T) {
	b := newBench(t)
	b.wipeDataDirs(b.controlPlanes()[1:]...)
	b.ledger.close()
	b.init()
	b.awaitScenario("majority-lost")
	begin := time.Now()
	b.killAt("fence-component", "recover", "--yes", "--accept-loss", "unknown")
	b.capture(fault{want: rules.LeftDisabled})
	for _, step := range []string{"put-in-place", "await-api"} {
		b.removeLocalCases()
		b.killAt(step, "resume")
	}
	b.removeLocalCases()
	b.run("salvor", "resume")
	b.checkVerdict(begin)
	b.checkRecovered()
}

// TestPartitioned partitions a machine from the others in the middle of a recovery. The recovery
// cannot be verified without it, so the run stops. It must resume once the partition is healed.
func TestPartitioned(t *testing.T) {
	b := newBench(t)
	p := b.controlPlanes()
	b.wipeDataDirs(p[1:]...)
	b.ledger.close()
	b.init()
	b.awaitScenario("majority-lost")
	begin := time.Now()
	cmd, out, said := b.command("salvor", "recover", "--yes", "--accept-loss", "unknown")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for cut := false; !cut; {
		select {
		case err := <-ended:
			t.Fatalf("recover ended before the partition: %v\n%s%s", err, lastLines(out.String(), 30), lastLines(said.String(), 30))
		case <-time.After(20 * time.Millisecond):
			cut = b.stepStarted("put-in-place")
		}
	}
	b.inject("partition", p[2])
	err := <-ended
	t.Logf("with %s cut off: %v: %s", p[2], err, lastLines(said.String(), 2))
	b.run("lab", "heal", "partition")
	if err != nil {
		b.run("salvor", "resume")
	}
	b.checkVerdict(begin)
	b.checkRecovered()
}

// removeLocalCases deletes the operator's copies of all cases, as if the next coordinator ran on
// another host.
func (b *bench) removeLocalCases() {
	b.Helper()
	if out, err := exec.Command("rm", "-rf", b.dir+"/.local").CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
}

// killAt runs salvor and kills it as soon as it has started a step of the given kind.
func (b *bench) killAt(kind string, args ...string) {
	b.Helper()
	cmd, out, said := b.command("salvor", args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			b.Fatalf("salvor %s ended by itself before %s: %v\n%s%s", args[0], kind, err, lastLines(out.String(), 30), lastLines(said.String(), 30))
		case <-time.After(20 * time.Millisecond):
		}
		if b.stepStarted(kind) {
			break
		}
	}
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	<-ended
	b.Logf("salvor %s was killed at %s", args[0], kind)
}

// stepStarted reports whether a case's journal records a step of the given kind.
func (b *bench) stepStarted(kind string) bool {
	out, err := exec.Command("bash", "-c", fmt.Sprintf(`cat %s/.local/state/salvor/cases/*/journal.jsonl 2>/dev/null`, b.dir)).Output()
	return err == nil && strings.Contains(string(out), `"event":"started"`) && strings.Contains(string(out), `"step":"`+kind)
}

// TestLateMember rebuilds the cluster while one machine is off. That machine then returns with its
// old data, and must neither join nor serve until it is added again.
func TestLateMember(t *testing.T) {
	b := newBench(t)
	p := b.controlPlanes()
	b.ledger.close()
	b.inject("power-cut", p[2])
	b.wipeDataDirs(p[1])
	b.init()
	b.awaitScenario("majority-lost", "unreachable")
	b.recover("--gone", p[2])
	b.run("lab", "power", "on", p[2])
	b.until("the old member is up", func() error {
		if out, err := b.on(p[2], "pidof etcd"); err != nil {
			return fmt.Errorf("%s: %w", out, err)
		}
		return nil
	})
	time.Sleep(10 * time.Second)
	b.ledger.check()
	b.init() // discover the machine that was unreachable before
	b.recover()
	b.checkRecovered()
}

// hideDataDirs is like wipeDataDirs, but moves the data away so that the test can put it back.
func (b *bench) hideDataDirs(machines ...string) {
	b.Helper()
	b.killEtcd(machines...)
	for _, m := range machines {
		if out, err := b.on(m, "mkdir /var/lib/etcd-found && mv /var/lib/etcd/member /var/lib/etcd-found/"); err != nil {
			b.Fatalf("hide %s: %v: %s", m, err, out)
		}
	}
}

// rollbackState returns what a rollback must restore on a machine: the manifests, the units, and
// the inodes of the db and the WAL directory.
func (b *bench) rollbackState(machine string) string {
	b.Helper()
	out, err := b.on(machine, "cd /etc/kubernetes/manifests && sha256sum *; ls -AR /etc/systemd/system; stat -c %i /var/lib/etcd/member/snap/db /var/lib/etcd/member/wal")
	if err != nil {
		b.Fatalf("read the state of %s: %v: %s", machine, err, out)
	}
	return out
}

// TestRolledBack kills the coordinator while the control plane is fenced and the new data is in
// place on some machines. A rollback must restore the previous state. Once the hidden data dirs
// are put back, the original cluster must recover.
func TestRolledBack(t *testing.T) {
	b := newBench(t)
	p := b.controlPlanes()
	was := b.rollbackState(p[0])
	b.hideDataDirs(p[1:]...)
	b.ledger.close()
	b.init()
	b.awaitScenario("majority-lost")
	b.killAt("put-in-place", "recover", "--yes", "--accept-loss", "unknown")
	b.run("salvor", "rollback", b.newestCase(), "--yes", "--accept-loss", "unknown")
	if now := b.rollbackState(p[0]); now != was {
		t.Errorf("state of %s before the case:\n%s\nafter the rollback:\n%s", p[0], was, now)
	}
	b.checkUnfenced()
	for _, m := range p[1:] {
		b.killEtcd(m)
		if out, err := b.on(m, "rm -rf /var/lib/etcd/member && mkdir -p /var/lib/etcd && mv /var/lib/etcd-found/member /var/lib/etcd/ && rmdir /var/lib/etcd-found"); err != nil {
			t.Fatalf("put back the data dir of %s: %v: %s", m, err, out)
		}
	}
	b.killEtcd(p[0]) // stop the last member too, so that all are stopped
	b.awaitScenario("stopped")
	b.recover()
	b.checkUnfenced()
	b.checkRecovered()
}

// newestCase returns the name of the newest case.
func (b *bench) newestCase() string {
	b.Helper()
	all, err := filepath.Glob(b.dir + "/.local/state/salvor/cases/*/journal.jsonl")
	if err != nil || len(all) == 0 {
		b.Fatalf("there is no case (%v)", err)
	}
	slices.Sort(all)
	return filepath.Base(filepath.Dir(all[len(all)-1]))
}

// checkFenced checks that the fenced components on a machine stay down when the kubelet is
// restarted or the etcd unit is started.
func (b *bench) checkFenced(machine string) {
	b.Helper()
	line := "systemctl restart kubelet; sleep 6; ! pidof etcd kube-apiserver"
	if b.layout == "external" {
		line = "systemctl daemon-reload; systemctl start etcd && exit 1; " + line
	}
	if out, err := b.on(machine, line); err != nil {
		b.Errorf("a fenced component on %s is running again: %v: %s", machine, err, out)
	}
}

// checkUnfenced checks that no fence drop-in is left on any control plane machine.
func (b *bench) checkUnfenced() {
	b.Helper()
	for _, m := range b.controlPlanes() {
		if out, err := b.on(m, "! ls /etc/systemd/system/*.d/90-salvor-fence.conf /run/systemd/system/*.d/90-salvor-fence.conf 2>/dev/null"); err != nil {
			b.Errorf("%s still has fenced units: %v: %s", m, err, out)
		}
	}
}

// TestFenceHolds kills the coordinator while the control plane is fenced, and power cycles a machine.
// Its components must stay down until the case is resumed: static pod manifests are moved away,
// and a drop-in keeps systemd units from starting.
func TestFenceHolds(t *testing.T) {
	b := newBench(t)
	p := b.controlPlanes()
	b.wipeDataDirs(p[1:]...)
	b.ledger.close()
	b.syncDisks(p[1])
	b.init()
	b.awaitScenario("majority-lost")
	b.killAt("salvage", "recover", "--rebuild", "all", "--yes", "--accept-loss", "unknown")
	b.checkFenced(p[0])
	b.inject("power-cut", p[1])
	b.run("lab", "power", "on", p[1])
	b.until("the machine is up", func() error {
		_, err := b.on(p[1], "systemctl is-active kubelet")
		return err
	})
	b.checkFenced(p[1])
	b.run("salvor", "resume")
	b.checkUnfenced()
	b.checkRecovered()
}
