package downgrade

import (
	"bytes"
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
	revert := func(path string) []byte {
		now, earlier := d.current(path), d.earlierKubeletFile(path)
		if earlier == nil || now.Unknown {
			return now.Data
		}
		dropped := slices.DeleteFunc(strictSettings(earlier), func(name string) bool {
			return name == endpointFlag || slices.Contains(strictSettings(now.Data), name)
		})
		if isNewer && len(dropped) > 0 && !now.Lost() {
			d.Warnings = append(d.Warnings, i18n.Textf("%s keeps its %s, because its newer kubelet may reject %s. Once the earlier kubelet is installed, `salvor vault get --bundle DIR` extracts that file.",
				d.Host, path, strings.Join(dropped, ", ")))
			return now.Data
		}
		return earlier
	}
	now := kubeletFiles{d.current(kubeletConfig).Data, d.current(distro.KubeadmFlags).Data}
	files := kubeletFiles{revert(kubeletConfig), revert(distro.KubeadmFlags)}.withHostSettingsOf(now)
	d.write(kubelet, kubeletConfig, files.config)
	d.write(kubelet, distro.KubeadmFlags, files.flags)
}

// kubeletFiles has the contents of config.yaml and kubeadm-flags.env.
type kubeletFiles struct{ config, flags []byte }

const (
	endpointFlag = "--container-runtime-endpoint"
	kubeadmArgs  = `KUBELET_KUBEADM_ARGS="`
)

var (
	endpointSetting = regexp.MustCompile(`(?m)(?:^containerRuntimeEndpoint: *|` + endpointFlag + `[= ])["']?([^\s"'#]+)`)
	endpointKey     = regexp.MustCompile(`(?m)^containerRuntimeEndpoint:.*\n?`)
	cgroupV1Key     = regexp.MustCompile(`(?m)^failCgroupV1:.*`)
)

// endpoint returns the container runtime's endpoint, or "" if the kubelet would use containerd's. A flag wins.
func (f kubeletFiles) endpoint() string {
	if m := endpointSetting.FindSubmatch(slices.Concat(f.flags, []byte("\n"), f.config)); m != nil {
		return string(m[1])
	}
	return ""
}

// withHostSettingsOf adds the settings that the files lack, and without which a kubelet cannot run on this host.
// The upgrade to 1.34 moves the runtime's endpoint from the flags to the configuration, and on cgroup v1 the
// kubelet needs failCgroupV1 from 1.35 on.
func (f kubeletFiles) withHostSettingsOf(now kubeletFiles) kubeletFiles {
	switch endpoint := now.endpoint(); {
	case endpoint == "" || f.endpoint() != "":
	case bytes.Contains(f.flags, []byte(kubeadmArgs)): // an earlier kubeadm would erase it from the configuration
		f.flags = bytes.Replace(f.flags, []byte(kubeadmArgs), []byte(kubeadmArgs+endpointFlag+"="+endpoint+" "), 1)
	default:
		f.config = withLine(endpointKey.ReplaceAll(f.config, nil), "containerRuntimeEndpoint: "+endpoint)
	}
	if line := cgroupV1Key.Find(now.config); line != nil && !cgroupV1Key.Match(f.config) {
		f.config = withLine(f.config, string(line))
	}
	return f
}

func withLine(text []byte, line string) []byte {
	return slices.Concat(bytes.TrimRight(text, "\n"), []byte("\n"+line+"\n"))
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
