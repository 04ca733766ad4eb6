package cri

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// InNamespace lists the containers of all pods in a namespace, including exited ones.
func (c *Client) InNamespace(ctx context.Context, namespace string) ([]Container, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	out, err := c.listContainers(ctx, map[string]string{labelNamespace: namespace})
	if err != nil {
		return nil, i18n.Errorf("list containers of %s: %w", namespace, err)
	}
	return out, nil
}

// ExitStatus describes how a container exited.
type ExitStatus struct {
	// Exit is the exit code. The runtime reports a signal as 128 plus its number.
	Exit int
	// Reason is "Completed", "Error" or "OOMKilled". The last means that the kernel's OOM killer
	// killed a process in the container's cgroup.
	Reason            string
	Started, Finished time.Time
}

// ExitStatus returns the exit status of a container that has exited.
func (c *Client) ExitStatus(ctx context.Context, id string) (ExitStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := c.runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: id})
	if err != nil {
		return ExitStatus{}, i18n.Errorf("get the exit status of container %s: %w", id, err)
	}
	s := r.GetStatus()
	if s.GetState() != cri.ContainerState_CONTAINER_EXITED {
		return ExitStatus{}, i18n.Errorf("get the exit status of container %s: its state is %s", id, s.GetState())
	}
	e := ExitStatus{Exit: int(s.ExitCode), Reason: s.Reason, Finished: time.Unix(0, s.FinishedAt)}
	if s.StartedAt > 0 {
		e.Started = time.Unix(0, s.StartedAt)
	}
	return e, nil
}

// HasImage reports whether the runtime has an image. It makes the same request as the kubelet does
// before a pull, so the runtime resolves the name itself.
func (c *Client) HasImage(ctx context.Context, name string) (bool, error) {
	full, err := c.FullName(ctx, name)
	return full != "", err
}

// FullName returns the name under which the runtime stores an image, or "" if it does not have it.
func (c *Client) FullName(ctx context.Context, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := cri.NewImageServiceClient(c.conn).ImageStatus(ctx, &cri.ImageStatusRequest{Image: &cri.ImageSpec{Image: name}})
	if err != nil {
		return "", i18n.Errorf("get the status of image %s: %w", name, err)
	}
	all := slices.Concat(r.GetImage().GetRepoTags(), r.GetImage().GetRepoDigests(), []string{r.GetImage().GetId()})
	match := slices.IndexFunc(all, func(full string) bool { return strings.HasSuffix(full, name) })
	return all[max(0, match)], nil // without a match, any of its names will do
}

// SandboxImage returns the image that the runtime uses for pod sandboxes, or "" if it does not
// report one. containerd 1 reports it in the response that `crictl info` prints (containerd
// pkg/cri/server/status.go). containerd 2 does not.
func (c *Client) SandboxImage(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, _ := c.runtime.Status(ctx, &cri.StatusRequest{Verbose: true}) // a failure reports no image
	var conf struct {
		SandboxImage string `json:"sandboxImage"`
	}
	if json.Unmarshal([]byte(r.GetInfo()["config"]), &conf) != nil {
		return ""
	}
	return conf.SandboxImage
}
