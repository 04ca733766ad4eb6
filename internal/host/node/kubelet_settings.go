package node

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/unitfile"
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
	// DNS is the first name server that it gives to pods, and Domain is the cluster's domain.
	DNS, Domain string
	// EvictionHard and EvictionSoft are the thresholds in its configuration files, by signal.
	EvictionHard, EvictionSoft map[string]string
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
	StaticPodPath  string            `yaml:"staticPodPath"`
	Runtime        string            `yaml:"containerRuntimeEndpoint"`
	Certificate    string            `yaml:"tlsCertFile"`
	Key            string            `yaml:"tlsPrivateKeyFile"`
	Port           string            `yaml:"port"`
	DNS            []string          `yaml:"clusterDNS"`
	Domain         string            `yaml:"clusterDomain"`
	EvictionHard   map[string]string `yaml:"evictionHard"`
	EvictionSoft   map[string]string `yaml:"evictionSoft"`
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
	flags := kubeletFlags(root, hostname, UnitName(cmp.Or(unit, cluster.DefaultKubelet)))
	k := KubeletSettings{Found: len(flags) > 0, Name: flags["hostname-override"], Flags: flags}
	var conf kubeletConfiguration
	read := func(file string) bool { // merges a file into conf, if it is valid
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
	k.StaticPodPath = cmp.Or(flags["pod-manifest-path"], conf.StaticPodPath)
	k.Runtime = cmp.Or(flags["container-runtime-endpoint"], conf.Runtime)
	if k.Runtime == "" && k.Found && usesDockershim(root, flags) {
		k.Runtime = "unix://" + Dockershim
	}
	k.ClientCA = cmp.Or(flags["client-ca-file"], conf.Authentication.X509.ClientCA)
	k.Certificate = cmp.Or(flags["tls-cert-file"], conf.Certificate)
	k.Key = cmp.Or(flags["tls-private-key-file"], conf.Key)
	k.Port = cmp.Or(flags["port"], conf.Port)
	k.DNS, _, _ = strings.Cut(cmp.Or(flags["cluster-dns"], strings.Join(conf.DNS, ",")), ",")
	k.Domain = cmp.Or(flags["cluster-domain"], conf.Domain)
	k.EvictionHard, k.EvictionSoft = conf.EvictionHard, conf.EvictionSoft
	if k.StaticPodPath != "" {
		k.StaticPodPath = filepath.Clean(k.StaticPodPath)
	}
	return k
}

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

// kubeletFlags returns the flags of the kubelet's unit. If its command is unknown or has no arguments,
// they are taken from the values in the environment files.
func kubeletFlags(root, hostname, unit string) map[string]string {
	u, _ := unitfile.Load(root, hostname, unit)
	if len(u.Start.Argv) > 1 {
		return cmdline.Flags(cmdline.Expand(u.Start.Argv, u.Env)[1:])
	}
	if len(u.Start.Argv) == 0 {
		u.EnvFiles = unitfile.ReadEnvFiles(root, []string{"/var/lib/kubelet/kubeadm-flags.env", "/etc/kubernetes/kubelet.env", "/etc/default/kubelet", "/etc/sysconfig/kubelet"})
	}
	var words []string
	for _, e := range u.EnvFiles.Variables {
		_, value, _ := strings.Cut(e, "=")
		words = append(words, strings.Fields(value)...)
	}
	return cmdline.Flags(words)
}
