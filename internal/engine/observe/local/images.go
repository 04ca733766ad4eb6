package local

import (
	"context"
	"regexp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/cri"
)

// images checks whether the runtime has the image of each static pod on this host, and the sandbox
// image. It makes the same request as the kubelet does before a pull. It adds the images that another host needs, if it has them.
func (h localHost) images(ctx context.Context, manifests cluster.Known[[]cluster.Manifest]) cluster.Known[[]cluster.Image] {
	if !h.isLive() || len(manifests.Value)+len(h.cfg.Inquiry.Images) == 0 {
		return cluster.Known[[]cluster.Image]{}
	}
	socket, _ := h.runtimeSocket()
	return cluster.From(h.imagesAt(ctx, socket, manifests.Value))
}

// imagesAt asks the runtime at socket which of the manifests' images and the sandbox image it has,
// and which of them it can export.
func (h localHost) imagesAt(ctx context.Context, socket string, manifests []cluster.Manifest) ([]cluster.Image, error) {
	c, err := cri.Dial(ctx, socket)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	out := []cluster.Image{}
	add := func(name, pod string) {
		if i := slices.IndexFunc(out, func(x cluster.Image) bool { return x.Name == name }); i >= 0 {
			out[i].For = append(out[i].For, pod)
		} else if name != "" {
			out = append(out, cluster.Image{Name: name, For: []string{pod}})
		}
	}
	for _, f := range manifests {
		add(f.Pod.Value.Image, f.Pod.Value.Name)
	}
	sandbox := c.SandboxImage(ctx)
	if sandbox == "" {
		sandbox = h.configuredSandbox()
	}
	add(sandbox, cluster.SandboxImage)
	var names []string
	for i := range out {
		if out[i].Present, err = c.HasImage(ctx, out[i].Name); err != nil {
			return nil, err
		}
		names = append(names, out[i].Name)
	}
	for _, name := range h.cfg.Inquiry.Images {
		if present, _ := c.HasImage(ctx, name); present && !slices.Contains(names, name) { // another host may have it
			out, names = append(out, cluster.Image{Name: name, Present: true}), append(names, name)
		}
	}
	exportable := c.Exportable(ctx, names)
	for i := range out {
		out[i].Exportable = exportable[out[i].Name]
	}
	return out, nil
}

// sandboxImageSetting matches the sandbox image in the configuration of containerd 2
// ("sandbox" among the pinned images), containerd 1 ("sandbox_image") and CRI-O
// ("pause_image").
var sandboxImageSetting = regexp.MustCompile(`(?m)^\s*(?:sandbox|sandbox_image|pause_image)\s*=\s*["']([^"'\s]+)["']`)

// configuredSandbox returns the sandbox image in the runtime's configuration files. It returns "" if
// they leave it at the runtime's built-in default, which is unknown.
func (h localHost) configuredSandbox() string {
	found := ""
	for _, f := range h.glob("/etc/containerd/config.toml", "/etc/containerd/conf.d/*.toml", "/etc/crio/crio.conf", "/etc/crio/crio.conf.d/*.conf") {
		b, _ := h.read(f)
		if at := sandboxImageSetting.FindSubmatch(b); at != nil {
			found = string(at[1])
		}
	}
	return found
}
