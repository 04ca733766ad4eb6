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

// powered has a vault, a hook that switches machines on, and a node that somebody has cordoned.
func powered(t *testing.T) *bench {
	b := cleanLab(t)
	b.workload()
	b.backedUp()
	b.hook("powerOn")(`flock -o "$0" ` + b.program("lab") + ` power on "$1"`)
	b.kubectl("cordon cp-3")
	return b
}

func (b *bench) allOff() error {
	for _, m := range b.lab.Machines {
		if pid, err := machine.Init(b.ctx, m); pid != 0 || err != nil {
			return errors.Join(err, errors.New(m.Name+" is on"))
		}
	}
	return nil
}

func (b *bench) asBefore() {
	b.Helper()
	if got := b.kubectl("get nodes --field-selector spec.unschedulable=true -o name"); strings.TrimSpace(got) != "node/cp-3" {
		b.Errorf("cordoned: %s", got)
	}
	b.must(b.checkNodes()) // at once: the command has waited for them
}

func (b *bench) settled() {
	b.until("nothing speaks against a stop", func() error {
		time.Sleep(10 * time.Second)
		if _, said, err := b.try("salvor", "power", "reboot", "--workers", "--dry-run"); err != nil {
			b.Log(said)
			return err
		}
		return nil
	})
}

// diarist is a pod that notes its preStop command and its end, which takes it some seconds.
func diarist(namespace string, seconds int) string {
	return fmt.Sprintf(`---
{apiVersion: v1, kind: Pod, metadata: {name: diarist, namespace: %[1]s}, spec: {nodeName: worker-1, volumes: [{name: v, hostPath: {path: /var/tmp}}], containers: [{name: c, image: %[3]q,
  volumeMounts: [{name: v, mountPath: /v}], lifecycle: {preStop: {exec: {command: [sh, -c, "echo preStop >>/v/diary"]}}},
  command: [sh, -c, "trap 'sleep %[2]d; echo %[1]s >>/v/diary; exit' TERM; sleep 9999 & wait"]}]}}
`, namespace, seconds, build.PostgresImage())
}

func TestPower(t *testing.T) {
	b := powered(t)
	b.sharedDisk("worker-1")
	b.create(diarist("default", 3) + diarist("kube-system", 0))
	b.shows("get pod diarist", "1/1")
	b.shows("get pod diarist -n kube-system", "1/1")
	b.says(3, "power off --for 400d --yes", "before the return")
	b.settled()
	b.says(0, "power off --yes", "is made", "are shutting down")
	off := b.caseDir()
	b.until("off", b.allOff)
	b.says(0, "power on --yes")
	b.asBefore()
	if diary, err := b.on("worker-1", "xargs </var/tmp/diary; rm /var/tmp/diary"); diary != "preStop default preStop kube-system" {
		t.Errorf("the pods have noted %q, %v", diary, err)
	}
	b.shows("get pod diarist", "1/1")
	b.kubectl("delete pod -A --field-selector metadata.name=diarist")
	if _, said, _ := b.try("salvor", "resume", off); strings.Contains(said, "Stop ") {
		t.Fatal(said)
	}
	b.settled()
	go func() { // a container ends where a machine would reboot
		for ; b.ctx.Err() == nil; time.Sleep(time.Second) {
			for _, m := range b.lab.Machines {
				_ = state.Site().Boot(b.ctx, m)
			}
		}
	}()
	b.says(0, "power reboot cp-1 worker-1 --yes")
	b.asBefore()
}

// daemon runs salvor until the test ends, and gives what waits until it says something more.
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
				return errors.New("not said")
			}
			return nil
		})
		read += len(before + text)
		return before
	}, cmd.Process
}

// TestUps: a flicker; mains that return in the middle of a stop, whose service has no room on its
// disk and is being ended; and three whole failures.
func TestUps(t *testing.T) {
	b := powered(t)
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
	if strings.Contains(awaits("Backup 20"), "runs out") {
		t.Fatal("a flicker has stopped the cluster")
	}
	b.must(proc.Run(b.ctx, "sh", "-c", "! cat /dev/zero >$0/full", disk))
	u.Set("OB", 60)
	b.until("a kubelet stops", func() error { _, err := b.on("cp-1", "! systemctl is-active kubelet"); return err })
	b.must(service.Signal(syscall.SIGTERM))
	u.Set("OL", 3600)
	awaits("does not outlast a reboot")
	if said := awaits("Mains are back"); strings.Contains(said, "yourself") {
		t.Error("the stop could not be noted")
	}
	b.asBefore()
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
		if said := awaits("Mains are back"); strings.Contains(said, "Trouble") {
			t.Error("a step has failed")
		}
		b.figure("off %.0f s after mains failed, all Ready %.0f s after they returned", back.Sub(failed).Seconds(), time.Since(back).Seconds())
		b.asBefore()
		b.kubectl(fmt.Sprint("delete configmap last-write-", round))
	}
}
