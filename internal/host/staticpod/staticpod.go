// Package staticpod parses static pod manifests as the kubelet does, and edits etcd's flags in their
// text. It does not write files.
package staticpod

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Pod holds the parts of a manifest that describe its processes and their files.
type Pod struct {
	Namespace, Name string
	// Init are the init containers.
	Init []Container
	// Containers has at least one element.
	Containers []Container
}

// Container is one container of a pod.
type Container struct {
	Image string
	// Command and Args are unexpanded. If Command is empty, the image's entrypoint is used.
	Command, Args []string
	// Env holds NAME=value entries. The value is empty for a variable that uses valueFrom.
	Env    []string
	Dir    string
	mounts []Mount
}

// maxSize is larger than any real manifest.
const maxSize = 1 << 20

// IsManifestName reports whether a file is named like a manifest, rather than like a backup of one.
func IsManifestName(path string) bool {
	return !strings.HasPrefix(filepath.Base(path), ".") && slices.Contains([]string{".yaml", ".yml", ".json", ".manifest"}, filepath.Ext(path))
}

// ReadFile returns the contents of a manifest file.
func ReadFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxSize {
		return nil, i18n.Errorf("read manifest: %s is not a regular file, or is too large", path)
	}
	return os.ReadFile(path)
}

// manifest is the part of a v1 Pod that is needed (k8s.io/api/core/v1).
type manifest struct {
	APIVersion string `yaml:"apiVersion"`
	Kind       string `yaml:"kind"`
	Metadata   struct {
		Name      string `yaml:"name"`
		Namespace string `yaml:"namespace"`
	} `yaml:"metadata"`
	Spec struct {
		Init       []container `yaml:"initContainers"`
		Containers []container `yaml:"containers"`
		Volumes    []volume    `yaml:"volumes"`
	} `yaml:"spec"`
}

type container struct {
	Image   string   `yaml:"image"`
	Command []string `yaml:"command"`
	Args    []string `yaml:"args"`
	Dir     string   `yaml:"workingDir"`
	Env     []struct {
		Name  string `yaml:"name"`
		Value string `yaml:"value"`
	} `yaml:"env"`
	Mounts []struct {
		Name string `yaml:"name"`
		Path string `yaml:"mountPath"`
		Sub  string `yaml:"subPath"`
	} `yaml:"volumeMounts"`
}

type volume struct {
	Name string `yaml:"name"`
	Host struct {
		Path string `yaml:"path"`
	} `yaml:"hostPath"`
}

// Read parses a YAML or JSON manifest. It returns an error if the kubelet would reject it
// (k8s.io/kubernetes pkg/kubelet/config/common.go, tryDecodeSinglePod).
func Read(text []byte) (Pod, error) {
	m, err := decode(text)
	if err != nil {
		return Pod{}, err
	}
	switch {
	case len(strings.TrimSpace(string(text))) == 0:
		return Pod{}, i18n.Errorf("read static pod: the file is empty")
	case m.Kind != "Pod" || m.APIVersion != "v1":
		return Pod{}, i18n.Errorf("read static pod: got kind %q with apiVersion %q, want a v1 Pod", m.Kind, m.APIVersion)
	case m.Metadata.Name == "":
		return Pod{}, i18n.Errorf("read static pod: the pod has no name")
	case len(m.Spec.Containers) == 0:
		return Pod{}, i18n.Errorf("read static pod: the pod has no container")
	}
	p := Pod{Namespace: cmp.Or(m.Metadata.Namespace, "default"), Name: m.Metadata.Name}
	for _, c := range m.Spec.Init {
		p.Init = append(p.Init, c.resolveMounts(m.Spec.Volumes))
	}
	for _, c := range m.Spec.Containers {
		p.Containers = append(p.Containers, c.resolveMounts(m.Spec.Volumes))
	}
	return p, nil
}

// Load reads and parses a manifest file.
func Load(path string) (Pod, error) {
	b, err := ReadFile(path)
	if err != nil {
		return Pod{}, err
	}
	return Read(b)
}

// Identify returns the name and namespace of the pod in a manifest, even if the kubelet would reject
// the manifest. The pod may still be running from before the file was changed.
func Identify(text []byte) (Pod, bool) {
	m, err := decode(text)
	return Pod{Namespace: cmp.Or(m.Metadata.Namespace, "default"), Name: m.Metadata.Name}, err == nil && m.Kind == "Pod" && m.Metadata.Name != ""
}

// decode parses a manifest. As in the kubelet, the last of duplicate keys wins.
func decode(text []byte) (m manifest, err error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return m, i18n.Errorf("read static pod: %w", err)
	}
	if doc.IsZero() {
		return m, nil
	}
	dropDuplicateKeys(&doc)
	if err := doc.Decode(&m); err != nil {
		return m, i18n.Errorf("read static pod: %w", err)
	}
	return m, nil
}

// dropDuplicateKeys keeps only the last of equal keys in every mapping below n.
func dropDuplicateKeys(n *yaml.Node) {
	if n.Kind == yaml.MappingNode {
		seen := map[string]bool{}
		for i := len(n.Content) - 2; i >= 0; i -= 2 {
			if key := n.Content[i].Value; seen[key] {
				n.Content = slices.Delete(n.Content, i, i+2)
			} else {
				seen[key] = true
			}
		}
	}
	for _, c := range n.Content {
		dropDuplicateKeys(c)
	}
}

// resolveMounts converts a manifest's container, with its mounts mapped to the pod's hostPath volumes.
func (c container) resolveMounts(volumes []volume) Container {
	out := Container{Image: c.Image, Command: c.Command, Args: c.Args, Dir: c.Dir}
	for _, e := range c.Env {
		out.Env = append(out.Env, e.Name+"="+e.Value)
	}
	for _, m := range c.Mounts {
		at := Mount{Volume: m.Name, Inside: filepath.Clean(m.Path)}
		for _, v := range volumes {
			if v.Name == m.Name && v.Host.Path != "" {
				at.Host = filepath.Join(v.Host.Path, m.Sub)
			}
		}
		out.mounts = append(out.mounts, at)
	}
	return out
}

// Is reports whether two manifests define the same pod. A kubelet that reads both can run either.
func (p Pod) Is(other Pod) bool { return p.Namespace == other.Namespace && p.Name == other.Name }

// Main returns the pod's first container.
func (p Pod) Main() Container { return p.Containers[0] }

// Words returns the command and its arguments, unexpanded.
func (c Container) Words() []string { return slices.Concat(c.Command, c.Args) }

// Argv returns the command and its arguments, with variables expanded.
func (c Container) Argv() []string { return cmdline.PodVariables(c.Words(), c.Env) }

// OnHost converts a path in the container to the path on the host. If the path is not on a hostPath
// volume, it returns the path unchanged and false.
func (c Container) OnHost(path string) (on string, ok bool) {
	path = filepath.Clean(path)
	var best Mount
	for _, m := range c.mounts {
		if len(m.Inside) > len(best.Inside) && (path == m.Inside || strings.HasPrefix(path, strings.TrimSuffix(m.Inside, "/")+"/")) {
			best = m
		}
	}
	if best.Host == "" {
		return path, false
	}
	return filepath.Join(best.Host, strings.TrimPrefix(path, best.Inside)), true
}

// FileFlags returns the values of the flags that name an input file, such as
// --client-ca-file, --etcd-certfile and --kubeconfig.
func (c Container) FileFlags() []string {
	var out []string
	for _, a := range c.Words() {
		name, value, ok := strings.Cut(strings.TrimPrefix(a, "--"), "=")
		if !ok || !strings.HasPrefix(a, "--") || !filepath.IsAbs(value) || strings.Contains(name, "log") {
			continue
		}
		if slices.ContainsFunc([]string{"file", "-config", "kubeconfig", "-client-certificate", "-client-key"}, func(end string) bool { return strings.HasSuffix(name, end) }) {
			out = append(out, value)
		}
	}
	return out
}
