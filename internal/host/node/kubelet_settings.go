package node

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// KubeletSettings holds the kubelet settings that determine its identity and the source of its pods.
type KubeletSettings struct {
	// StaticPodPath is the manifest directory. It is empty if none is configured.
	StaticPodPath string
	// Runtime is the runtime's endpoint, as in unix:///run/containerd/containerd.sock.
	Runtime string
	// ClientCA is the CA file that authenticates its clients.
	ClientCA string
	// Certificate and Key are its serving certificate and key, unless it generates its own. Port is
	// the port that it serves on.
	Certificate, Key, Port string
	// Flags are its command line flags, without the leading dashes.
	Flags map[string]string
	// Name is the node name from --hostname-override, if set.
	Name string
	// Files are the configuration files that were read.
	Files []string
	// Found reports whether the host has any kubelet settings.
	Found bool
}

// kubeletConfiguration is the part of a KubeletConfiguration that is needed
// (k8s.io/kubelet/config/v1beta1).
type kubeletConfiguration struct {
	StaticPodPath  string `yaml:"staticPodPath"`
	Runtime        string `yaml:"containerRuntimeEndpoint"`
	Certificate    string `yaml:"tlsCertFile"`
	Key            string `yaml:"tlsPrivateKeyFile"`
	Port           string `yaml:"port"`
	Authentication struct {
		X509 struct {
			ClientCA string `yaml:"clientCAFile"`
		} `yaml:"x509"`
	} `yaml:"authentication"`
}

// ReadKubelet reads the kubelet's settings from the file system at root, in the same order as the
// kubelet (k8s.io/kubernetes/cmd/kubelet/app/server.go): its configuration file, the drop-ins in
// --config-dir sorted by name, and finally its flags. unit is its systemd unit, or "" for the default.
// If there is no unit, ReadKubelet reads the files that kubeadm and kubespray write.
func ReadKubelet(root, hostname, unit string) KubeletSettings {
	if unit == "" {
		unit = cluster.DefaultKubelet
	}
	flags := kubeletFlags(root, hostname, UnitName(unit))
	k := KubeletSettings{Found: len(flags) > 0, Name: flags["hostname-override"], Flags: flags}
	var conf kubeletConfiguration
	read := func(file string) bool {
		b, err := os.ReadFile(filepath.Join(root, file))
		next := conf
		if err != nil || yaml.Unmarshal(b, &next) != nil {
			return false
		}
		if p := next.StaticPodPath; p != "" && p != conf.StaticPodPath && !filepath.IsAbs(p) {
			next.StaticPodPath = filepath.Join(filepath.Dir(file), p)
		}
		conf, k.Found, k.Files = next, true, append(k.Files, file)
		return true
	}
	if file := flags["config"]; file == "" || !read(file) {
		for _, usual := range []string{"/var/lib/kubelet/config.yaml", "/var/lib/kubelet/instance-config.yaml", "/etc/kubernetes/kubelet-config.yaml"} {
			read(usual)
		}
	}
	for _, file := range kubeletDropIns(root, flags["config-dir"]) {
		read(file)
	}
	k.StaticPodPath, k.Runtime, k.ClientCA = conf.StaticPodPath, conf.Runtime, conf.Authentication.X509.ClientCA
	k.Certificate, k.Key, k.Port = conf.Certificate, conf.Key, conf.Port
	for flag, to := range map[string]*string{"pod-manifest-path": &k.StaticPodPath, "container-runtime-endpoint": &k.Runtime, "client-ca-file": &k.ClientCA,
		"tls-cert-file": &k.Certificate, "tls-private-key-file": &k.Key, "port": &k.Port} {
		if v := flags[flag]; v != "" {
			*to = v
		}
	}
	if k.StaticPodPath != "" {
		k.StaticPodPath = filepath.Clean(k.StaticPodPath)
	}
	return k
}

// kubeletDropIns returns the .conf files under --config-dir.
func kubeletDropIns(root, dir string) []string {
	var out []string
	if dir == "" {
		return nil
	}
	_ = filepath.WalkDir(filepath.Join(root, dir), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && filepath.Ext(path) == ".conf" {
			if rel, err := filepath.Rel(filepath.Join(root, dir), path); err == nil {
				out = append(out, filepath.Join(dir, rel))
			}
		}
		return nil // skip what cannot be read
	})
	return out // sorted by name
}

func kubeletFlags(root, hostname, unit string) map[string]string {
	var lines [][2]string
	for _, dir := range UnitDirs() {
		b, err := os.ReadFile(filepath.Join(root, dir, unit))
		if err != nil {
			continue
		}
		lines = cmdline.Service(string(b))
		for _, f := range DropIns(root, unit) {
			if b, err := os.ReadFile(f); err == nil {
				lines = append(lines, cmdline.Service(string(b))...)
			}
		}
		break
	}
	start := cmdline.ReadStart(lines, cmdline.Specifiers(unit, hostname))
	env, usual := start.Env, start.EnvFiles
	if len(start.Argv) == 0 {
		usual = []string{"/var/lib/kubelet/kubeadm-flags.env", "/etc/kubernetes/kubelet.env", "/etc/default/kubelet", "/etc/sysconfig/kubelet"}
	}
	var words []string
	for _, f := range usual {
		b, err := os.ReadFile(filepath.Join(root, strings.TrimPrefix(f, "-")))
		if err != nil {
			continue
		}
		for _, e := range cmdline.EnvFile(string(b)) {
			_, value, _ := strings.Cut(e, "=")
			env, words = append(env, e), append(words, strings.Fields(value)...)
		}
	}
	if len(start.Argv) > 1 {
		words = cmdline.Expand(start.Argv, env)[1:]
	}
	return cmdline.Flags(words)
}

// UnitDirs returns the directories that hold unit files, in order of precedence.
func UnitDirs() []string {
	return []string{"/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}
}

// DropIns lists NAME.service.d/*.conf in all unit directories under root, in the order that systemd
// reads them. They are sorted by file name, and a file hides one of the same name in a later directory.
func DropIns(root, name string) []string {
	byName := map[string]string{}
	dropInDirs := []string{name + ".d"}
	if prefix, instance, ok := strings.Cut(name, "@"); ok && instance != ".service" {
		dropInDirs = append(dropInDirs, prefix+"@.service.d")
	}
	for _, dir := range UnitDirs() {
		for _, sub := range dropInDirs {
			found, _ := filepath.Glob(filepath.Join(root, dir, sub, "*.conf"))
			for _, f := range found {
				if _, hidden := byName[filepath.Base(f)]; !hidden {
					byName[filepath.Base(f)] = f
				}
			}
		}
	}
	var out []string
	for _, base := range slices.Sorted(maps.Keys(byName)) {
		out = append(out, byName[base])
	}
	return out
}
