package remedy

import (
	"cmp"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// earlierManifest returns the best inexact source of a manifest, if there is any: the pod that last ran
// here, then the given ones, the pod of a healthy peer, and a copy on the disk.
func (d *draft) earlierManifest(p cluster.Program, recorded ...inexactSource) []inexactSource {
	now := d.file(p.Manifest)
	from := func(data []byte, name i18n.Text) inexactSource {
		return inexactSource{Versions: setup.Versions{Good: now.With(data), Now: now}, name: name}
	}
	var copies []inexactSource
	for _, c := range d.copiesOf(p.Manifest) {
		if pod, err := staticpod.Read(c.Data); err == nil && pod.Name == p.Name {
			copies = append(copies, from(c.Data, i18n.Verbatim(c.Name)))
		}
	}
	all := slices.Concat(recorded, copies)
	switch mirror, peer := d.mirrorOf(p); {
	case mirror == nil:
	case peer != "":
		all = slices.Insert(all, len(recorded), from(mirror, i18n.Textf("the pod that runs on %s", peer)))
	default:
		own := from(mirror, i18n.Textf("the pod that last ran"))
		// A file with the same settings has not been through admission, and has its comments.
		if i := slices.IndexFunc(all, func(s inexactSource) bool { return len(podDifferences(s.Good.Data, mirror)) == 0 }); i >= 0 {
			own = all[i]
			own.Good.Data = staticpod.WithImage(own.Good.Data, staticpod.Image(mirror))
		}
		own.lastRan = true
		all = []inexactSource{own}
	}
	if len(all) == 0 {
		return nil
	}
	best := all[0]
	best.Good.Data = staticpod.WithImage(best.Good.Data, d.currentImage(p, best))
	return []inexactSource{best}
}

// currentImage returns the image that a program has on this node, whichever its source has.
func (d *draft) currentImage(p cluster.Program, s inexactSource) string {
	inSource, ofNeighbor := staticpod.Image(s.Good.Data), d.imageOfNeighbor(p)
	if s.lastRan && staticpod.Tag(ofNeighbor) != staticpod.Tag(inSource) { // an upgrade is half done
		ofNeighbor = ""
	}
	return cmp.Or(staticpod.Image(s.Now.Data), ofNeighbor, inSource)
}

// imageOfNeighbor derives a Kubernetes component's image from that of another one on the node, or returns "".
func (d *draft) imageOfNeighbor(p cluster.Program) string {
	if !slices.Contains(cluster.Roles(), cluster.Role(p.Name)) {
		return ""
	}
	n, _ := d.host.Config.Node(d.host.Name)
	for _, role := range cluster.Roles() {
		image := staticpod.Image(d.file(n.Component(role).StaticPod).Data)
		if repository, tag, ok := strings.Cut(image, "/"+string(role)+":"); ok && !strings.Contains(tag, "@") {
			return repository + "/" + p.Name + ":" + tag
		}
	}
	return ""
}

// mirrorOf returns a manifest for the program's pod as it was last reported ready. If that is another
// node's pod, it has this node's address, and peer is the other node.
func (d *draft) mirrorOf(p cluster.Program) (manifest []byte, peer string) {
	data, _ := d.stored(systemPods + p.Name) // without it, the other sources remain
	n, _ := d.host.Config.Node(d.host.Name)
	own, _ := url.Parse(n.API)
	for _, pod := range data.mirrors {
		on, address := edit.Text(pod, "spec", "nodeName"), edit.Text(pod, "status", "hostIP")
		ready := edit.Text(pod, "status", "conditions", "type=ContainersReady", "status") == "True"
		text, err := staticpod.FromMirror(p.Name, pod)
		switch {
		case err != nil || !ready || edit.Text(pod, "metadata", "name") != p.Name+"-"+on:
		case strings.EqualFold(on, n.NodeName()):
			return text, ""
		case manifest == nil && p.Link != cluster.LinkEtcd && address != "" && own != nil:
			for line := range strings.Lines(string(text)) {
				if isList := strings.Contains(line, ","); !isList { // such as the addresses of all members
					line = regexp.MustCompile(`\b`+regexp.QuoteMeta(address)+`\b`).ReplaceAllLiteralString(line, own.Hostname())
				}
				manifest, peer = append(manifest, line...), on
			}
		}
	}
	return manifest, peer
}

// copiesOf returns the copies that people, package managers and kubeadm leave of a file, newest first.
// It ignores those that another user could have written.
func (d *draft) copiesOf(name string) (copies []setup.Item) {
	dir, base := filepath.Dir(name), filepath.Base(name)
	patterns := []string{name + "[.~_-]*", dir + "[._-]*/" + base}
	if staticpod.IsManifestName(name) && filepath.Base(dir) == "manifests" {
		patterns = append(patterns, filepath.Dir(dir)+"/"+base+"*", "/root/"+base+"*", "/tmp/"+base, "/etc/kubernetes/tmp/kubeadm-backup-manifests-*/"+base)
	}
	for _, found := range d.host.Glob(patterns...) {
		if c := d.host.File(found); len(c.Data) > 0 && c.UID == os.Geteuid() && c.Mode&0o022 == 0 && !strings.Contains(found, ".salvor") {
			copies = append(copies, c)
		}
	}
	slices.SortStableFunc(copies, func(a, b setup.Item) int { return b.Changed.Compare(a.Changed) })
	return copies
}

var runtimeEndpoint = regexp.MustCompile(`(?m)^containerRuntimeEndpoint:.*$`)

// kubeadmKubeletConfig is the file that kubeadm writes from its ConfigMap. Other installers, such as
// kubespray, give the kubelet a file of their own, of which the ConfigMap has only a few settings.
const kubeadmKubeletConfig = "/var/lib/kubelet/config.yaml"

// kubeletConfigMap returns the source from which kubeadm wrote the kubelet's configuration, if that may be at fault.
func (d *draft) kubeletConfigMap(p cluster.Program) []inexactSource {
	now := d.file(kubeadmKubeletConfig)
	if mayBeAtFault := now.Lost() || d.Trouble.Link == p.Link; !mayBeAtFault || d.kubelet(p).Flags["config"] != kubeadmKubeletConfig {
		return nil
	}
	data, _ := d.stored(kubeletConfigMap)
	if data.kubeletConfig == "" {
		return nil
	}
	text := []byte(data.kubeletConfig)
	if own := runtimeEndpoint.Find(d.file(filepath.Dir(kubeadmKubeletConfig) + "/instance-config.yaml").Data); own != nil {
		text = runtimeEndpoint.ReplaceAllLiteral(text, own)
	}
	return []inexactSource{{Versions: setup.Versions{Good: now.With(text), Now: now}, name: i18n.Textf("the ConfigMap kubelet-config")}}
}

func (d *draft) kubelet(p cluster.Program) node.KubeletSettings {
	return node.ReadKubelet(d.host.Path("/"), d.host.Name, p.Unit)
}
