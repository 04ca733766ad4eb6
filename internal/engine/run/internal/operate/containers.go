package operate

import (
	"context"
	"math"
	"time"

	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
)

// StopPod stops a pod's containers, with SIGTERM and then SIGKILL after grace, and then its
// sandboxes. It also succeeds if they have already stopped. The kubelet restarts them unless the
// manifest is gone.
func StopPod(ctx context.Context, c *cri.Client, p cri.Pod, grace time.Duration) error {
	containers, err := c.Containers(ctx, p)
	if err != nil {
		return err
	}
	service := runtime.NewRuntimeServiceClient(c.Connection())
	stopCtx, cancel := context.WithTimeout(ctx, grace+10*time.Second)
	defer cancel()
	for _, container := range containers {
		if !container.Running {
			continue
		}
		seconds := int64(math.Ceil(grace.Seconds()))
		if _, err := service.StopContainer(stopCtx, &runtime.StopContainerRequest{ContainerId: container.ID, Timeout: seconds}); err != nil {
			return i18n.Errorf("stop container %s of %s: %w", container.Name, p.Name, err)
		}
	}
	sandboxes, err := c.Sandboxes(ctx, p)
	if err != nil {
		return err
	}
	for _, s := range sandboxes {
		if !s.Ready {
			continue
		}
		if _, err := service.StopPodSandbox(stopCtx, &runtime.StopPodSandboxRequest{PodSandboxId: s.ID}); err != nil {
			return i18n.Errorf("stop sandbox of %s: %w", p.Name, err)
		}
	}
	return nil
}

// PullImage pulls an image as the kubelet does for a static pod, without credentials of its own.
func PullImage(ctx context.Context, c *cri.Client, name string) error {
	const timeout = 10 * time.Minute
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if _, err := runtime.NewImageServiceClient(c.Connection()).PullImage(ctx, &runtime.PullImageRequest{Image: &runtime.ImageSpec{Image: name}}); err != nil {
		return i18n.Errorf("pull %s: %w", name, err)
	}
	return nil
}
