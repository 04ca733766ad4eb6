package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ImageCopy is a container image, and a host that has it.
type ImageCopy struct {
	Name string `json:"name"`
	From string `json:"from"`
}

// withImages adds the missing images of the broken program to an outage: as copies, or else as advice.
func withImages(f cluster.Facts, h cluster.HostFacts, o Outage) Outage {
	l := o.Link
	if !cluster.LinkKubelet.Before(l.Name) {
		return o
	}
	var copies []ImageCopy
	var unavailable []i18n.Text
	cannotStart := false
	for _, image := range h.Node.Kubernetes.Value.Images.Value {
		required := slices.Contains(image.For, l.Program) || slices.Contains(image.For, cluster.SandboxImage)
		if image.Present || !required && len(copies) == 0 {
			continue
		}
		if from := hostWithImage(f, h, image.Name); from != "" {
			copies = append(copies, ImageCopy{image.Name, from})
			continue
		}
		if required && !cannotStart {
			cannotStart, o.Command = true, "crictl pull "+cmdline.QuoteShell(image.Name)
		}
		unavailable = append(unavailable, noImageAdvice(f, image.Name))
	}
	switch {
	case cannotStart: // copying the other images would not help yet
		o.Manual = slices.Concat(o.Manual, unavailable)
	case len(copies) > 0: // the host's own advice does not know of the copies
		o.Images, o.Manual = copies, unavailable
		for _, c := range copies {
			o.Repair = append(o.Repair, i18n.Textf("copy the image %s from %s", c.Name, c.From))
		}
	}
	return o
}

func noImageAdvice(f cluster.Facts, name string) i18n.Text {
	if !f.WorkersSought {
		return i18n.Textf("No listed node can supply the image, but `salvor recover` also asks the workers. Or run `crictl pull %s` once its registry can be reached.", name)
	}
	return i18n.Textf("No node can supply the image. Run `crictl pull %s` once its registry can be reached, or import it from an archive.", name)
}

// WantedImages returns the images that broken nodes lack, and that no host can supply.
func (d Diagnosis) WantedImages(f cluster.Facts) (names []string) {
	for _, o := range d.Outages {
		h, _ := f.Host(o.Host)
		for _, image := range h.Node.Kubernetes.Value.Images.Value {
			if !image.Present && hostWithImage(f, h, image.Name) == "" && !slices.Contains(names, image.Name) {
				names = append(names, image.Name)
			}
		}
	}
	return names
}

// hostWithImage returns a host whose containerd can export an image for another's, or "".
func hostWithImage(f cluster.Facts, to cluster.HostFacts, name string) string {
	for _, h := range f.Hosts {
		has := slices.ContainsFunc(h.Node.Kubernetes.Value.Images.Value, func(i cluster.Image) bool { return i.Name == name && i.Exportable })
		if has && CanCopyImages(f, h.Name, to.Name) {
			return h.Name
		}
	}
	return ""
}

// CanCopyImages reports whether one host can use the images that another exports.
func CanCopyImages(f cluster.Facts, from, to string) bool {
	usesContainerd := func(h cluster.HostFacts) bool { return h.Node.Kubernetes.Value.Runtime.Value.Unit == "containerd" }
	a, _ := f.Host(from)
	b, _ := f.Host(to)
	return usesContainerd(a) && usesContainerd(b) && a.Reached.Value.OS == b.Reached.Value.OS
}
