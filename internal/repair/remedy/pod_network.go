package remedy

import (
	"bytes"
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// correctPodNetwork repairs the certain causes for which pods get no network. p is the kubelet.
func (d *draft) correctPodNetwork(p cluster.Program) {
	evidence := d.evidence(p)
	if name, dir := logscan.MissingPlugin(evidence); name != "" {
		d.linkPlugin(p, name, dir)
	}
	if first, last := logscan.ExhaustedRange(evidence); first.IsValid() {
		d.releaseLeakedAddresses(p, first, last)
	}
	if name := logscan.MissingSandboxImage(evidence); fullImageName.MatchString(name) && d.Trouble.Link == cluster.LinkPodNetwork {
		d.tagSandboxImage(p, name)
	}
	if strings.Contains(evidence, forwarding) {
		d.setSysctl(p, forwarding, "1", "0")
	}
	if wrong := d.kubelet(p).DNS; d.Trouble.DNS != "" && wrong != "" && !strings.HasPrefix(wrong, "169.254.") { // a node-local cache needs its own repair
		if d.replace(p, i18n.Textf("give pods the DNS server %s", d.Trouble.DNS), `(clusterDNS:[\s\["'-]*|--cluster-dns[= ]["']?)`+regexp.QuoteMeta(wrong)+`\b`, "${1}"+d.Trouble.DNS) {
			d.Warnings = append(d.Warnings, i18n.Textf("Pods that are running keep %s until they are recreated.", wrong))
		}
	}
}

const forwarding = "net/ipv4/ip_forward"

// linkPlugin links to a CNI plugin that is installed in another of the usual directories than the one that the runtime searches.
func (d *draft) linkPlugin(p cluster.Program, name, dir string) {
	wanted := d.host.File(filepath.Join(dir, name))
	for _, other := range []string{"/opt/cni/bin", "/usr/libexec/cni", "/usr/lib/cni"} {
		target := filepath.Join(other, name)
		info, err := os.Stat(d.host.Path(target))
		if wanted.Absent && err == nil && info.Mode().IsRegular() && info.Mode()&0o102 == 0o100 {
			wanted.Absent, wanted.Link, wanted.Mode = false, target, 0o777
			d.write(p, i18n.Textf("link %s to %s", wanted.Name, target), wanted)
			return
		}
	}
	d.Manual = append(d.Manual, i18n.Textf("Install the CNI plugin %s into %s, from its package or from another node.", name, dir))
}

// fullImageName matches REGISTRY/PATH:TAG. containerd would not find a tag under a short name, and a digest cannot be assigned.
var fullImageName = regexp.MustCompile(`^\w[\w-]*[.:][\w.:-]+/[\w./-]+:[\w.-]+$`)

// tagSandboxImage gives the node's own sandbox image the name that containerd cannot pull. All its versions do the same.
func (d *draft) tagSandboxImage(p cluster.Program, wanted string) {
	stored, err := d.pauseImage()
	if err != nil || stored == wanted {
		return
	}
	d.run(p, i18n.Textf("tag the image %s as %s", stored, wanted), cluster.HostCommand{Run: d.ctrImages("tag", "--force", stored, wanted), Undo: d.ctrImages("rm", wanted)})
	d.Warnings = append(d.Warnings, i18n.Textf("containerd is set to use the sandbox image %s. If that is a mistake, correct its configuration afterwards.", wanted))
}

// ctrImages returns a command of containerd for the images of Kubernetes.
func (d *draft) ctrImages(args ...string) []string {
	n, _ := d.host.Config.Node(d.host.Name)
	return append([]string{"ctr", "-a", strings.TrimPrefix(n.Socket(), "unix://"), "-n", "k8s.io", "images"}, args...)
}

// fromRuntime returns a function that asks the host's runtime, once.
func fromRuntime[T any](ctx context.Context, h setup.Host, ask func(*cri.Client, context.Context) (T, error)) func() (T, error) {
	return sync.OnceValues(func() (none T, _ error) {
		n, _ := h.Config.Node(h.Name)
		c, err := cri.Dial(ctx, n.Socket())
		if err != nil {
			return none, err
		}
		defer c.Close()
		return ask(c, ctx)
	})
}

// releaseLeakedAddresses moves aside the reservations of the host-local IPAM plugin for sandboxes that no longer exist. It
// leaves those outside a range, because other container engines use that plugin too.
func (d *draft) releaseLeakedAddresses(p cluster.Program, first, last netip.Addr) {
	const creationTime = 20 * time.Second // the runtime lists a sandbox only after it has its address
	known, err := d.sandboxes()
	if err != nil {
		return
	}
	var leaked []setup.Item
	for _, name := range d.host.Glob("/var/lib/cni/networks/*/*") {
		address, err := netip.ParseAddr(filepath.Base(name))
		if err != nil || address.Less(first) || last.Less(address) {
			continue
		}
		f := d.host.File(name)
		owner, _, _ := strings.Cut(string(f.Data), "\n")
		if !f.Unknown && d.Trouble.At.Sub(f.Changed) > creationTime && !slices.Contains(known, strings.TrimSpace(owner)) {
			leaked = append(leaked, setup.Item{Name: name, Absent: true})
		}
	}
	if len(leaked) > 0 {
		d.write(p, i18n.Textf("release %d pod {address|addresses} that no sandbox has", len(leaked)), leaked...)
	}
}

// bridgeAdvice removes a bridge that is left from an earlier pod network. Its pods lose their network.
func bridgeAdvice(message string) advice {
	bridge := logscan.StaleBridge(message)
	if bridge == "" {
		return advice{}
	}
	return advice{i18n.Textf("The node's pod network was changed, and %s still has the old address. Undo that change. Or delete the bridge with the next command, and then the pods that have old addresses.", bridge),
		"ip link delete " + cmdline.QuoteShell(bridge)}
}

// leftoverAdvice moves a failing plugin's configuration away, if another one would take its place.
func (d *draft) leftoverAdvice(message string) advice {
	plugin, configs := logscan.FailedPlugin(message), d.host.Glob("/etc/cni/net.d/*.conf", "/etc/cni/net.d/*.conflist")
	slices.Sort(configs)
	uses := func(name string) bool { return bytes.Contains(d.file(name).Data, []byte(`"`+plugin+`"`)) }
	if plugin == "" || len(configs) < 2 || !uses(configs[0]) || uses(configs[1]) {
		return advice{}
	}
	return advice{i18n.Textf("The runtime uses %s, because it comes first. If %s has been uninstalled, move that file away on every node with the next command, so that %s applies.",
		configs[0], plugin, filepath.Base(configs[1])), "mv " + cmdline.QuoteShell(configs[0]) + " /etc/cni/"}
}

// snapshotAdvice rebuilds containerd's snapshots from the images' layers, which needs no registry. It deletes no file,
// but only a person can decide that all containers of the node are lost.
func (d *draft) snapshotAdvice(message string) advice {
	const root = "/var/lib/containerd"
	if !logscan.HasLostSnapshots(message) || len(d.host.Glob(root+"/io.containerd.snapshotter.v1.overlayfs")) == 0 {
		return advice{}
	}
	n, _ := d.host.Config.Node(d.host.Name)
	images := "ctr -a " + cmdline.QuoteShell(strings.TrimPrefix(n.Socket(), "unix://")) + " -n k8s.io images "
	command := strings.Join([]string{
		"old=$(mktemp -d " + root + "/old.XXXXXX)",
		images + "export $old/images.tar $(" + images + "ls -q | grep -v -e ^sha256: -e @sha256:)",
		"systemctl stop kubelet containerd",
		"mv " + root + "/io.containerd.metadata.v1.bolt " + root + "/io.containerd.snapshotter.v1.overlayfs $old",
		"systemctl start containerd",
		images + "import $old/images.tar",
		"systemctl start kubelet",
	}, " && ")
	return advice{i18n.Textf("containerd has lost track of its snapshots. The next command rebuilds them from the node's own images, and keeps the old state in %s/old.*. If containers still run, reboot afterwards.", root), command}
}
