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

// KubeletSettings are what a machine's kubelet is told that decides where its pods
// come from and who it is.
type KubeletSettings struct {
	// StaticPodPath is the folder of its manifests; empty where nothing says so.
	StaticPodPath string
	// Runtime is the runtime's endpoint, as in unix:///run/containerd/containerd.sock.
	Runtime string
	// ClientCA is the authority of those that it lets in.
	ClientCA string
	// Certificate and Key are the files that it serves with, where it does not make its
	// own, and Port is where it serves.
	Certificate, Key, Port string
	// Flags are those of its command line, without dashes.
	Flags map[string]string
	// Name is the node's, where a flag gives it one.
	Name string
	// Files are those of its configuration that were read.
	Files []string
	// Found tells that the machine has a kubelet's settings at all.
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

// ReadKubelet reads the settings of the kubelet below root as it does itself: its
// configuration file, the drop-ins of --config-dir in the order of their names, and its
// flags, which win (k8s.io/kubernetes/cmd/kubelet/app/server.go). Unit is its service;
// empty means the usual one. Without a unit the files count that kubeadm and kubespray
// write.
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

// kubeletDropIns are the files below --config-dir that count.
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
		return nil // what cannot be read cannot be counted
	})
	return out // in the order of their names
}

func kubeletFlags(root, hostname, unit string) map[string]string {
	var lines [][2]string
	for _, dir := range UnitFolders() {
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

// UnitFolders are those of unit files; an earlier one wins.
func UnitFolders() []string {
	return []string{"/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}
}

// DropIns lists NAME.service.d/*.conf of every folder below root in the order in which
// systemd reads them: by file name, an earlier folder hiding the same name.
func DropIns(root, name string) []string {
	byName := map[string]string{}
	folders := []string{name + ".d"}
	if prefix, instance, ok := strings.Cut(name, "@"); ok && instance != ".service" {
		folders = append(folders, prefix+"@.service.d")
	}
	for _, dir := range UnitFolders() {
		for _, folder := range folders {
			found, _ := filepath.Glob(filepath.Join(root, dir, folder, "*.conf"))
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
