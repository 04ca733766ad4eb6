package remedy

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// correct repairs the causes that are certain without a baseline. Each check sees the files as they will
// be after the earlier steps, so it finds nothing if a revert has removed its cause.
func (d *draft) correct(ctx context.Context, p cluster.Program) {
	d.moveStrays(p)
	d.moveBack(p)
	d.makeExecutable(p)
	d.dropRejected(ctx, p)
	d.reissue(p)
	d.bypassProxy(p)
	d.retryFreePort(p)
	if p.Link == cluster.LinkKubelet || p.Name == "k3s" {
		d.correctPodNetwork(p)
	}
	switch p.Name {
	case "containerd":
		d.enableCRI(p)
	case "kubelet":
		d.turnSwapOff(p)
		d.keepNodeName(p)
		d.correctResolvConf(p)
		d.writeKubeletKubeconfig(p)
		d.issueKubeletCertificate(p)
		d.moveCheckpoint(p)
	case string(cluster.RoleAPIServer):
		if setup.RejectedProbe(d.file(p.Manifest).Data) != "" {
			d.dropFlag(p, "anonymous-auth")
		}
		d.findEncryptionConfig(p)
	}
}

// replace adds a step that edits all of a program's files in which a pattern matches, if there are any.
func (d *draft) replace(p cluster.Program, step i18n.Text, pattern, replacement string) bool {
	return d.rewrite(p, step, func(text string) string { return regexp.MustCompile(pattern).ReplaceAllString(text, replacement) })
}

func (d *draft) rewrite(p cluster.Program, step i18n.Text, change func(string) string) bool {
	var files []setup.Item
	for _, f := range d.host.Files(p) {
		f = d.file(f.Name)
		if text := change(string(f.Data)); text != string(f.Data) && !f.IsPEM() {
			files = append(files, f.With([]byte(text)))
		}
	}
	return len(files) > 0 && d.write(p, step, files...)
}

// moveStrays removes the copies of a manifest from the kubelet's directory, unless only they are valid.
func (d *draft) moveStrays(p cluster.Program) {
	if _, err := staticpod.Read(d.file(p.Manifest).Data); err != nil {
		return
	}
	for _, name := range slices.DeleteFunc(d.host.Strays(p), d.edits) {
		d.write(p, i18n.Textf("move %s out of the manifest directory", filepath.Base(name)), setup.Item{Name: name, Absent: true})
	}
}

// moveBack restores a missing file that an error names, if it has exactly one renamed copy.
func (d *draft) moveBack(p cluster.Program) {
	for _, f := range d.host.Files(p) {
		if !d.file(f.Name).Absent || f.Name == p.Manifest || !strings.Contains(d.evidence(p), f.Name) {
			continue
		}
		if copies := d.copiesOf(f.Name); len(copies) == 1 {
			step := i18n.Textf("restore %s from %s", filepath.Base(f.Name), copies[0].Name)
			copies[0].Name = f.Name
			d.write(p, step, copies[0])
		}
	}
}

// retryFreePort ends the backoff of a program that has exited because a port was taken, if it no longer is.
func (d *draft) retryFreePort(p cluster.Program) {
	if !p.Fatal || p.Running() || slices.Contains(d.Restart, p.Name) {
		return
	}
	if at, wasBusy := logscan.BusyAddress(p.Errors[0]); wasBusy {
		if sockets, err := proc.Listeners(at); err == nil && len(sockets) == 0 {
			d.run(p, i18n.Textf("restart %s, because port %d is free now", p.Name, at.Port()))
		}
	}
}

// moveCheckpoint moves a checkpoint aside that the kubelet itself asks to have deleted.
func (d *draft) moveCheckpoint(p cluster.Program) {
	if name := logscan.RejectedCheckpoint(d.evidence(p)); name != "" && p.Fatal && !d.file(name).Absent {
		d.write(p, i18n.Textf("move the rejected checkpoint %s aside", filepath.Base(name)), setup.Item{Name: name, Absent: true})
		d.Warnings = append(d.Warnings, i18n.Textf("Running pods lose any exclusive CPUs or memory until they are restarted."))
	}
}

// keepNodeName makes the kubelet use the name in its certificate, after the host was renamed.
func (d *draft) keepNodeName(p cluster.Program) {
	name := d.Trouble.NodeName
	if name == "" {
		return
	}
	if !bytes.Contains(d.file(distro.KubeadmFlags).Data, []byte("--hostname-override")) {
		d.replace(p, i18n.Textf("keep the node name %s", name), `(?m)^KUBELET_KUBEADM_ARGS="`, "${0}--hostname-override="+name+" ")
	}
}

// correctResolvConf replaces a resolvConf that does not exist, which keeps every pod from starting.
func (d *draft) correctResolvConf(p cluster.Program) {
	setting := regexp.MustCompile(`(?m)(^resolvConf: *"?|--resolv-conf=)(/[\w./-]+)`)
	for _, usable := range []string{"/run/systemd/resolve/resolv.conf", "/etc/resolv.conf"} {
		if d.file(usable).Absent {
			continue
		}
		d.rewrite(p, i18n.Textf("give pods the name servers in %s", usable), func(text string) string {
			if m := setting.FindStringSubmatch(text); m != nil && d.file(m[2]).Absent && strings.Contains(d.evidence(p), m[2]) {
				return setting.ReplaceAllString(text, "${1}"+usable)
			}
			return text
		})
	}
}

const kubeletKubeconfig = `apiVersion: v1
kind: Config
clusters:
- name: default
  cluster:
    certificate-authority: %s
    server: %s
users:
- name: default
  user:
    client-certificate: %[3]s
    client-key: %[3]s
contexts:
- name: default
  context: {cluster: default, user: default}
current-context: default
`

// writeKubeletKubeconfig replaces a lost kubeconfig, if the kubelet still has its certificate.
func (d *draft) writeKubeletKubeconfig(p cluster.Program) {
	n, _ := d.host.Config.Node(d.host.Name)
	settings, certificate := d.kubelet(p), distro.OfNode(n).Layout(d.host.Root, n).KubeletClient.File
	config, server := d.file(settings.Flags["kubeconfig"]), cmp.Or(d.host.Config.Kubernetes.LoadBalancer, n.API)
	if config.Lost() && server != "" && settings.ClientCA != "" && !d.file(certificate).Lost() {
		d.write(p, i18n.Textf("write a new %s", filepath.Base(config.Name)), config.With(fmt.Appendf(nil, kubeletKubeconfig, settings.ClientCA, server, certificate)))
	}
}
