package cri

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// description is a sandbox or a container in the format of `crictl inspect`.
type description struct {
	Status any             `json:"status"`
	Info   json.RawMessage `json:"info,omitempty"`
}

func describe(status any, info map[string]string) description {
	if b := []byte(info["info"]); json.Valid(b) {
		return description{status, b}
	}
	return description{Status: status}
}

// Describe returns everything that the runtime knows about the pods with the given UIDs, as JSON.
// Sandboxes and containers that disappear in the meantime are omitted.
func (c *Client) Describe(ctx context.Context, uids []string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	out := map[string][]description{}
	for _, uid := range uids {
		labels := map[string]string{labelUID: uid}
		sandboxes, err := c.runtime.ListPodSandbox(ctx, &cri.ListPodSandboxRequest{Filter: &cri.PodSandboxFilter{LabelSelector: labels}})
		containers, listErr := c.listContainers(ctx, labels)
		if err = errors.Join(err, listErr); err != nil {
			return nil, i18n.Errorf("describe pod %s: %w", uid, err)
		}
		for _, s := range sandboxes.Items {
			if r, err := c.runtime.PodSandboxStatus(ctx, &cri.PodSandboxStatusRequest{PodSandboxId: s.Id, Verbose: true}); err == nil {
				out[uid] = append(out[uid], describe(r.Status, r.Info))
			}
		}
		for _, k := range containers {
			if r, err := c.runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: k.ID, Verbose: true}); err == nil {
				out[uid] = append(out[uid], describe(r.Status, r.Info))
			}
		}
	}
	b, err := json.MarshalIndent(out, "", "  ")
	return b, errors.Join(err, ctx.Err())
}

// Volumes returns the writable mounts of each pod's containers, by pod UID. Each is a volume name
// or a host path.
func (c *Client) Volumes(ctx context.Context) (map[string][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	all, err := c.runtime.ListContainers(ctx, &cri.ListContainersRequest{})
	out := map[string][]string{}
	for _, k := range all.GetContainers() {
		uid := k.Labels[labelUID]
		r, _ := c.runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: k.Id}) // the container may have been removed
		for _, m := range r.GetStatus().GetMounts() {
			if name := VolumeAt(m.HostPath, uid); name != "" && !m.Readonly && !slices.Contains(out[uid], name) {
				out[uid] = append(out[uid], name)
			}
		}
	}
	return out, errors.Join(err, ctx.Err())
}

// VolumeAt returns the volume name in a path of the form pods/UID/volumes/PLUGIN/NAME or
// pods/UID/volume-subpaths/NAME. It returns a path outside the pod's directory unchanged, and ""
// for an emptyDir volume or any other file of the pod.
func VolumeAt(path, uid string) string {
	_, below, inPodDir := strings.Cut(path, "/pods/"+uid+"/")
	parts := strings.Split(below, "/")
	switch {
	case !inPodDir:
		return path
	case len(parts) > 2 && parts[0] == "volumes" && parts[1] != "kubernetes.io~empty-dir":
		return parts[2]
	case len(parts) > 1 && parts[0] == "volume-subpaths":
		return parts[1]
	}
	return ""
}

// PauseImage returns the name of the sandbox image, which every node has.
func (c *Client) PauseImage(ctx context.Context) (string, error) {
	if name := c.SandboxImage(ctx); name != "" {
		return name, nil
	}
	return c.StoredPauseImage(ctx)
}

var pauseImage = regexp.MustCompile(`(^|[/-])pause(-(amd|arm)64)?:[^/]+$`)

// StoredPauseImage returns a sandbox image that the runtime has, whichever one it is set to use.
func (c *Client) StoredPauseImage(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := cri.NewImageServiceClient(c.conn).ListImages(ctx, &cri.ListImagesRequest{})
	found := ""
	for _, i := range r.GetImages() {
		for _, tag := range i.RepoTags {
			if pauseImage.MatchString(tag) && (found == "" || i.Pinned) {
				found = tag
			}
		}
	}
	if found == "" {
		return "", errors.Join(i18n.Errorf("no pause image found in the container runtime"), err)
	}
	return found, nil
}

// Addresses returns the IP addresses of the ready pods that have their own network, by pod UID.
func (c *Client) Addresses(ctx context.Context) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	all, err := c.runtime.ListPodSandbox(ctx, &cri.ListPodSandboxRequest{})
	out := map[string]string{}
	for _, s := range all.GetItems() {
		r, _ := c.runtime.PodSandboxStatus(ctx, &cri.PodSandboxStatusRequest{PodSandboxId: s.Id}) // the sandbox may have been removed
		if ip := r.GetStatus().GetNetwork().GetIp(); ip != "" && s.State == cri.PodSandboxState_SANDBOX_READY {
			out[s.Labels[labelUID]] = ip
		}
	}
	return out, err
}
