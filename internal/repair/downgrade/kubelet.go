package downgrade

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
)

// revertKubelet adds the kubelet's earlier configuration and flags. The package stays, and a newer
// kubelet exits on a flag or feature gate that it has dropped, so a file with those is left as it is.
func (d *draft) revertKubelet(installed string) {
	isNewer := cluster.CompareVersions(cluster.Minor(installed), cluster.Minor(d.setup.Version)) > 0
	for _, path := range []string{kubeletConfig, distro.KubeadmFlags} {
		now, earlier := d.current(path), d.earlierKubeletFile(path)
		if earlier == nil || now.Unknown {
			continue
		}
		dropped := slices.DeleteFunc(strictSettings(earlier), func(name string) bool { return slices.Contains(strictSettings(now.Data), name) })
		if isNewer && len(dropped) > 0 && !now.Lost() {
			d.Warnings = append(d.Warnings, i18n.Textf("%s keeps its %s, because its newer kubelet may reject %s. Once the earlier kubelet is installed, `salvor vault get --bundle DIR` extracts that file.",
				d.Host, path, strings.Join(dropped, ", ")))
			continue
		}
		d.write(kubelet, path, earlier)
	}
}

// earlierKubeletFile returns the file in the backup or, for a worker that is not in it, the copy that kubeadm has kept.
func (d *draft) earlierKubeletFile(path string) []byte {
	if data, found := d.earlier[path]; found || path != kubeletConfig {
		return data
	}
	if copies := d.sinceBackup(node.KubeadmTemp + "kubeadm-kubelet-config*"); len(copies) > 0 {
		return d.host.File(filepath.Join(copies[0], filepath.Base(path))).Data
	}
	return nil
}

var (
	flagName    = regexp.MustCompile(`--[a-z][\w-]+`)
	featureGate = regexp.MustCompile(`\b([A-Z]\w+)(?:: |=)(?:true|false)`)
)

// strictSettings returns the flags and feature gates in a file of the kubelet.
func strictSettings(text []byte) []string {
	names := flagName.FindAllString(string(text), -1)
	for _, m := range featureGate.FindAllSubmatch(text, -1) {
		names = append(names, string(m[1]))
	}
	return names
}
