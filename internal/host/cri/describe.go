package cri

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// described is a sandbox or a container as `crictl inspect` shows it.
type described struct {
	Status any             `json:"status"`
	Info   json.RawMessage `json:"info,omitempty"`
}

func describe(status any, info map[string]string) described {
	if b := []byte(info["info"]); json.Valid(b) {
		return described{status, b}
	}
	return described{Status: status}
}

// Describe gives all that the runtime knows of some pods as JSON, by their uids. What
// vanishes meanwhile is left out.
func (c *Client) Describe(ctx context.Context, uids []string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	out := map[string][]described{}
	for _, uid := range uids {
		of := map[string]string{labelUID: uid}
		sandboxes, err := c.runtime.ListPodSandbox(ctx, &cri.ListPodSandboxRequest{Filter: &cri.PodSandboxFilter{LabelSelector: of}})
		containers, failed := c.list(ctx, of)
		if err = errors.Join(err, failed); err != nil {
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

// Volumes gives what containers may write to, by the uids of their pods: names of volumes,
// and paths of the machine.
func (c *Client) Volumes(ctx context.Context) (map[string][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	all, err := c.runtime.ListContainers(ctx, &cri.ListContainersRequest{})
	out := map[string][]string{}
	for _, k := range all.GetContainers() {
		uid := k.Labels[labelUID]
		r, _ := c.runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: k.Id}) // it may be gone
		for _, m := range r.GetStatus().GetMounts() {
			if name := volumeAt(m.HostPath, uid); name != "" && !m.Readonly && !slices.Contains(out[uid], name) {
				out[uid] = append(out[uid], name)
			}
		}
	}
	return out, errors.Join(err, ctx.Err())
}

// volumeAt reads a kubelet's pods/UID/volumes/PLUGIN/NAME and pods/UID/volume-subpaths/NAME.
func volumeAt(path, uid string) string {
	_, below, own := strings.Cut(path, "/pods/"+uid+"/")
	switch parts := strings.Split(below, "/"); {
	case !own:
		return path
	case len(parts) > 2 && parts[0] == "volumes" && parts[1] != "kubernetes.io~empty-dir":
		return parts[2]
	case len(parts) > 1 && parts[0] == "volume-subpaths":
		return parts[1]
	}
	return ""
}

// PauseImage names the image of sandboxes, which every node has.
func (c *Client) PauseImage(ctx context.Context) (string, error) {
	if name := c.SandboxImage(ctx); name != "" {
		return name, nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	r, err := cri.NewImageServiceClient(c.conn).ListImages(ctx, &cri.ListImagesRequest{})
	found := ""
	for _, i := range r.GetImages() {
		for _, tag := range i.RepoTags {
			if strings.Contains(tag, "pause") && (found == "" || i.Pinned) {
				found = tag
			}
		}
	}
	if found == "" {
		return "", errors.Join(i18n.Errorf("the container runtime names no pause image"), err)
	}
	return found, nil
}

// Addresses gives those of the pods with a network of their own, by uid.
func (c *Client) Addresses(ctx context.Context) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	all, err := c.runtime.ListPodSandbox(ctx, &cri.ListPodSandboxRequest{})
	out := map[string]string{}
	for _, s := range all.GetItems() {
		r, _ := c.runtime.PodSandboxStatus(ctx, &cri.PodSandboxStatusRequest{PodSandboxId: s.Id}) // it may be gone
		if ip := r.GetStatus().GetNetwork().GetIp(); ip != "" && s.State == cri.PodSandboxState_SANDBOX_READY {
			out[s.Labels[labelUID]] = ip
		}
	}
	return out, err
}
