package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/test/nut"
)

// newPowerBench returns a lab with a vault, a powerOn hook, and a node cordoned by the operator.
func newPowerBench(t *testing.T) *bench {
	b := cleanLab(t)
	b.workload()
	b.makeBackup()
	b.hook("powerOn")(`flock -o "$0" ` + b.program("lab") + ` power on "$1"`)
	b.kubectl("cordon cp-3")
	return b
}

func (b *bench) allOff() error {
	for _, m := range b.lab.Machines {
		if pid, err := machine.InitPID(b.ctx, m); pid != 0 || err != nil {
			return errors.Join(err, errors.New(m.Name+" is on"))
		}
	}
	return nil
}

func (b *bench) checkNodesRestored() {
	b.Helper()
	if got := b.kubectl("get nodes --field-selector spec.unschedulable=true -o name"); strings.TrimSpace(got) != "node/cp-3" {
		b.Errorf("cordoned nodes: got %s, want node/cp-3", got)
	}
	b.must(b.checkNodes()) // no retries: the command has already waited for the nodes
}

func (b *bench) awaitStoppable() {
	b.until("a dry run of a reboot to pass", func() error {
		time.Sleep(10 * time.Second)
		if _, said, err := b.try("salvor", "power", "reboot", "--workers", "--dry-run"); err != nil {
			b.Log(said)
			return err
		}
		return nil
	})
}

// shutdownLogPod returns a pod that logs its preStop hook and its exit to a file. It takes the
// given number of seconds to exit.
func shutdownLogPod(namespace string, seconds int) string {
	return fmt.Sprintf(`---
{apiVersion: v1, kind: Pod, metadata: {name: diarist, namespace: %[1]s}, spec: {nodeName: worker-1, volumes: [{name: v, hostPath: {path: /var/tmp}}], containers: [{name: c, image: %[3]q,
  volumeMounts: [{name: v, mountPath: /v}], lifecycle: {preStop: {exec: {command: [sh, -c, "echo preStop >>/v/diary"]}}},
  command: [sh, -c, "trap 'sleep %[2]d; echo %[1]s >>/v/diary; exit' TERM; sleep 9999 & wait"]}]}}
`, namespace, seconds, build.PostgresImage())
}

func TestPower(t *testing.T) {
	b := newPowerBench(t)
	b.sharedDisk("worker-1")
	b.create(shutdownLogPod("default", 3) + shutdownLogPod("kube-system", 0))
	b.awaitKubectl("get pod diarist", "1/1")
	b.awaitKubectl("get pod diarist -n kube-system", "1/1")
	b.expect(3, "power off --for 400d --yes", "before the planned power-on")
	b.awaitStoppable()
	b.expect(0, "power off --yes", "is complete.", "are shutting down")
	off := b.caseDir()
	b.until("off", b.allOff)
	b.expect(0, "power on --yes")
	b.checkNodesRestored()
	if diary, err := b.on("worker-1", "xargs </var/tmp/diary; rm /var/tmp/diary"); diary != "preStop default preStop kube-system" {
		t.Errorf("the pods logged %q (error: %v), want default to stop before kube-system", diary, err)
	}
	b.awaitKubectl("get pod diarist", "1/1")
	b.kubectl("delete pod -A --field-selector metadata.name=diarist")
	if _, said, _ := b.try("salvor", "resume", off); strings.Contains(said, "Stop ") {
		t.Fatal(said)
	}
	b.awaitStoppable()
	go func() { // a container exits instead of rebooting, so boot it again
		for ; b.ctx.Err() == nil; time.Sleep(time.Second) {
			for _, m := range b.lab.Machines {
				_ = state.Site().Boot(b.ctx, m)
			}
		}
	}()
	b.expect(0, "power reboot cp-1 worker-1 --yes")
	b.checkNodesRestored()
}

// daemon runs salvor until the test ends. The returned function waits for text in the unread part
// of its stderr, and returns what was logged before that text.
func (b *bench) daemon(args ...string) (awaits func(text string) (before string), p *os.Process) {
	cmd, _, _ := b.command("salvor", args...)
	log, err := os.CreateTemp(b.dir, "log")
	cmd.Stderr = log
	b.must(errors.Join(err, cmd.Start(), log.Close()))
	said, read := func() string { all, _ := os.ReadFile(log.Name()); return string(all) }, 0
	b.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait(); b.Log(said()) })
	return func(text string) (before string) {
		b.Helper()
		b.until(text, func() error {
			var found bool
			if before, _, found = strings.Cut(said()[read:], text); !found {
				return errors.New("not logged yet")
			}
			return nil
		})
		read += len(before + text)
		return before
	}, cmd.Process
}

// TestUps simulates a short power dip, then power that returns in the middle of a shutdown while the
// service has a full disk and is being terminated, and then three complete power failures.
func TestUps(t *testing.T) {
	b := newPowerBench(t)
	u := nut.Start(t, "127.0.0.1")
	b.append("power: {flicker: 6s, ups: " + u.Name + "}\n")
	disk := b.dir + "/state"
	b.must(proc.Run(b.ctx, "sh", "-c", "mkdir -p $0 && mount -t tmpfs -o size=64m,mode=700 desk $0", disk))
	t.Cleanup(func() {
		_ = proc.Run(context.Background(), "sh", "-c", "umount -l $0; rm -rf /dev/shm/salvor-cases-*", disk)
	})
	awaits, service := b.daemon("power", "ups", "--cases", disk+"/ups")
	time.Sleep(5 * time.Second)
	u.Set("OB", 60)
	time.Sleep(3 * time.Second)
	u.Set("OL", 3600)
	time.Sleep(10 * time.Second)
	u.Set("OB", 3600)
	if strings.Contains(awaits("Backup 20"), "running low") {
		t.Fatal("a short power dip shut the cluster down")
	}
	b.must(proc.Run(b.ctx, "sh", "-c", "! cat /dev/zero >$0/full", disk))
	u.Set("OB", 60)
	b.until("a kubelet stops", func() error { _, err := b.on("cp-1", "! systemctl is-active kubelet"); return err })
	b.must(service.Signal(syscall.SIGTERM))
	u.Set("OL", 3600)
	awaits("does not survive a reboot")
	if said := awaits("Mains power is back"); strings.Contains(said, "If this host also loses power") {
		t.Error("the service could not record the shutdown")
	}
	b.checkNodesRestored()
	b.must(os.Remove(disk + "/full"))
	awaits, _ = b.daemon("power", "ups")
	for round := range 3 {
		b.kubectl(fmt.Sprint("create configmap last-write-", round))
		failed := time.Now()
		u.Set("OB", 3600)
		awaits("Backup 20")
		u.Set("OB", 60)
		b.until("off", b.allOff)
		back := time.Now()
		u.Set("OL", 3600)
		if said := awaits("Mains power is back"); strings.Contains(said, "Error while handling the power failure") {
			t.Error("a step has failed")
		}
		b.logMeasurement("off %.0f s after mains failed, all Ready %.0f s after they returned", back.Sub(failed).Seconds(), time.Since(back).Seconds())
		b.checkNodesRestored()
		b.kubectl(fmt.Sprint("delete configmap last-write-", round))
	}
}
