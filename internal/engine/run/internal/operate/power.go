package operate

import (
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Nothing in this file lasts over a start of the machine: one that only gets its power back
// comes up whole.

// HaltUnit stops a unit.
func HaltUnit(ctx context.Context, unit string) error {
	return stopUnit(ctx, node.UnitName(unit), 20*time.Second)
}

// WakeUnit starts one, and does not wait: a member of etcd waits for the others.
func WakeUnit(ctx context.Context, unit string) error {
	return systemctl(ctx, "start", "--no-block", node.UnitName(unit))
}

// HaltPods stops the containers of some pods side by side: preStop command, stop signal, and
// SIGKILL after the pod's grace period, or after most. It names those that were killed.
func HaltPods(ctx context.Context, c *cri.Client, uids []string, most time.Duration) (killed []string, err error) {
	act := runtime.NewRuntimeServiceClient(c.Connection())
	ctx, cancel := context.WithTimeout(ctx, most+15*time.Second)
	defer cancel()
	list, err := act.ListContainers(ctx, &runtime.ListContainersRequest{})
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, k := range list.GetContainers() {
		if k.State != runtime.ContainerState_CONTAINER_RUNNING || !slices.Contains(uids, k.Labels["io.kubernetes.pod.uid"]) {
			continue
		}
		wg.Go(func() {
			failed := haltContainer(ctx, act, k, most)
			end, _ := act.ContainerStatus(ctx, &runtime.ContainerStatusRequest{ContainerId: k.Id})
			mu.Lock()
			defer mu.Unlock()
			if err = errors.Join(err, failed); end.GetStatus().GetExitCode() == 128+int32(syscall.SIGKILL) {
				killed = append(killed, k.Labels["io.kubernetes.pod.namespace"]+"/"+k.Labels["io.kubernetes.pod.name"])
			}
		})
	}
	wg.Wait()
	return killed, err
}

// haltContainer goes by what the kubelet notes on it (pkg/kubelet/kuberuntime/labels.go).
func haltContainer(ctx context.Context, act runtime.RuntimeServiceClient, k *runtime.Container, grace time.Duration) error {
	if own, err := time.ParseDuration(k.Annotations["io.kubernetes.pod.terminationGracePeriod"] + "s"); err == nil {
		grace = min(grace, own)
	}
	end := time.Now().Add(grace)
	left := func() int64 { return max(2, int64(time.Until(end).Seconds())) }
	var preStop struct{ Exec struct{ Command []string } }
	if json.Unmarshal([]byte(k.Annotations["io.kubernetes.container.preStopHandler"]), &preStop) == nil && len(preStop.Exec.Command) > 0 {
		_, _ = act.ExecSync(ctx, &runtime.ExecSyncRequest{ContainerId: k.Id, Cmd: preStop.Exec.Command, Timeout: left()}) // a kubelet goes on too
	}
	_, err := act.StopContainer(ctx, &runtime.StopContainerRequest{ContainerId: k.Id, Timeout: left()})
	return err
}

// Flush writes out what volumes still have in memory, while their storage is there.
func Flush(ctx context.Context, limit time.Duration) error {
	done := make(chan struct{})
	go func() { syscall.Sync(); close(done) }()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(limit):
		return i18n.Errorf("the volumes are not written after %s", limit)
	}
}

const powerTimer = "salvor-power.timer"

// SwitchOff has systemd do a poweroff or reboot in a moment: the step has to be answered and
// journaled first.
func SwitchOff(ctx context.Context, verb string) error {
	if err := StayOn(ctx); err != nil {
		return err
	}
	_, err := RunHook(ctx, []string{"systemd-run", "--collect", "--unit=" + powerTimer, "--on-active=8", "--timer-property=AccuracySec=100ms", "systemctl", "--no-block", "start", "--job-mode=replace-irreversibly", verb + ".target"})
	return err
}

// StayOn takes SwitchOff back.
func StayOn(ctx context.Context) error {
	return systemctl(ctx, "stop", powerTimer+"*") // a pattern may match nothing
}

// ShuttingDown tells whether the machine is on its way off.
func ShuttingDown(ctx context.Context) bool {
	out, _ := exec.CommandContext(ctx, "systemctl", "is-system-running").Output() // most answers exit with 1
	return strings.TrimSpace(string(out)) == "stopping"
}
