package cri

import (
	"cmp"
	"context"
	"slices"

	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// RunningImages returns the sorted images of the running containers, by pod UID.
func (c *Client) RunningImages(ctx context.Context) (map[string][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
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

// imageName returns a container's image as it is named in the pod spec. Before 1.28, the kubelet
// passes only a digest to the runtime, so the name is taken from the container's status.
func (c *Client) imageName(ctx context.Context, k *cri.Container) string {
	if name := k.GetImage().GetUserSpecifiedImage(); name != "" {
		return name
	}
	r, _ := c.runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: k.Id}) // on failure, fall back to the digest
	return cmp.Or(r.GetStatus().GetImage().GetImage(), k.GetImage().GetImage())
}
