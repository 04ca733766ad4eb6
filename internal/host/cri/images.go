package cri

import (
	"cmp"
	"context"
	"slices"

	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// RunningImages gives the images of the containers that run, sorted, by the uids of their
// pods.
func (c *Client) RunningImages(ctx context.Context) (map[string][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	running := &cri.ContainerFilter{State: &cri.ContainerStateValue{State: cri.ContainerState_CONTAINER_RUNNING}}
	r, err := c.runtime.ListContainers(ctx, &cri.ListContainersRequest{Filter: running})
	if err != nil {
		return nil, i18n.Errorf("list running containers: %w", err)
	}
	out := map[string][]string{}
	for _, k := range r.Containers {
		uid := k.Labels[labelUID]
		all := append(out[uid], c.imageName(ctx, k))
		slices.Sort(all)
		out[uid] = slices.Compact(all)
	}
	return out, nil
}

// imageName is a container's image as its pod names it. Kubelets before 1.28 hand the
// runtime a digest only; then the container's status has a name for it.
func (c *Client) imageName(ctx context.Context, k *cri.Container) string {
	if name := k.GetImage().GetUserSpecifiedImage(); name != "" {
		return name
	}
	r, _ := c.runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: k.Id}) // without an answer the digest has to do
	return cmp.Or(r.GetStatus().GetImage().GetImage(), k.GetImage().GetImage())
}
