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

// Nothing in this file persists across a reboot, so restoring power is enough to bring a host back.

// HaltUnit stops a unit.
func HaltUnit(ctx context.Context, unit string) error {
	return stopUnit(ctx, node.UnitName(unit), 20*time.Second, false)
}

// WakeUnit starts a unit. It does not wait, because an etcd member in turn waits for its peers.
func WakeUnit(ctx context.Context, unit string) error {
	return systemctl(ctx, "start", "--no-block", node.UnitName(unit))
}

// HaltPods stops the containers of the given pods in parallel: it runs the preStop command, sends
// the stop signal, and sends SIGKILL after the pod's grace period or maxGrace, whichever is
// shorter. It returns the pods that were killed.
func HaltPods(ctx context.Context, c *cri.Client, uids []string, maxGrace time.Duration) (killed []string, err error) {
	service := runtime.NewRuntimeServiceClient(c.Connection())
	ctx, cancel := context.WithTimeout(ctx, maxGrace+15*time.Second)
	defer cancel()
	list, err := service.ListContainers(ctx, &runtime.ListContainersRequest{})
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, container := range list.GetContainers() {
		if container.State != runtime.ContainerState_CONTAINER_RUNNING || !slices.Contains(uids, container.Labels["io.kubernetes.pod.uid"]) {
			continue
		}
		wg.Go(func() {
			failed := haltContainer(ctx, service, container, maxGrace)
			end, _ := service.ContainerStatus(ctx, &runtime.ContainerStatusRequest{ContainerId: container.Id})
			mu.Lock()
			defer mu.Unlock()
			err = errors.Join(err, failed)
			if end.GetStatus().GetExitCode() == 128+int32(syscall.SIGKILL) {
				killed = append(killed, container.Labels["io.kubernetes.pod.namespace"]+"/"+container.Labels["io.kubernetes.pod.name"])
			}
		})
	}
	wg.Wait()
	return killed, err
}

// haltContainer stops a container according to the kubelet's annotations on it
// (pkg/kubelet/kuberuntime/labels.go).
func haltContainer(ctx context.Context, service runtime.RuntimeServiceClient, container *runtime.Container, grace time.Duration) error {
	if own, err := time.ParseDuration(container.Annotations["io.kubernetes.pod.terminationGracePeriod"] + "s"); err == nil {
		grace = min(grace, own)
	}
	end := time.Now().Add(grace)
	secondsLeft := func() int64 { return max(2, int64(time.Until(end).Seconds())) }
	var preStop struct{ Exec struct{ Command []string } }
	if json.Unmarshal([]byte(container.Annotations["io.kubernetes.container.preStopHandler"]), &preStop) == nil && len(preStop.Exec.Command) > 0 {
		_, _ = service.ExecSync(ctx, &runtime.ExecSyncRequest{ContainerId: container.Id, Cmd: preStop.Exec.Command, Timeout: secondsLeft()}) // the kubelet ignores a failure too
	}
	_, err := service.StopContainer(ctx, &runtime.StopContainerRequest{ContainerId: container.Id, Timeout: secondsLeft()})
	return err
}

// Flush syncs all file systems, so that volumes are written out while their storage is still running.
func Flush(ctx context.Context, limit time.Duration) error {
	done := make(chan struct{})
	go func() { syscall.Sync(); close(done) }()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(limit):
		return i18n.Errorf("syncing the volumes timed out after %s", limit)
	}
}

const powerTimer = "salvor-power.timer"

// SwitchOff schedules a poweroff or reboot with systemd. The delay leaves time to return the step's
// result and journal it.
func SwitchOff(ctx context.Context, verb string) error {
	if err := CancelSwitchOff(ctx); err != nil {
		return err
	}
	_, err := RunHook(ctx, []string{"systemd-run", "--collect", "--unit=" + powerTimer, "--on-active=8", "--timer-property=AccuracySec=100ms", "systemctl", "--no-block", "start", "--job-mode=replace-irreversibly", verb + ".target"})
	return err
}

// CancelSwitchOff cancels a pending SwitchOff.
func CancelSwitchOff(ctx context.Context) error {
	return systemctl(ctx, "stop", powerTimer+"*") // unlike a name, a pattern may match nothing
}

// ShuttingDown reports whether the host is shutting down.
func ShuttingDown(ctx context.Context) bool {
	out, _ := exec.CommandContext(ctx, "systemctl", "is-system-running").Output() // exits with 1 for most states
	return strings.TrimSpace(string(out)) == "stopping"
}
