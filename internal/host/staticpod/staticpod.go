// Package staticpod reads the manifests of static pods as a kubelet does, and gives the
// text of one with other flags for etcd. It writes none.
package staticpod

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Pod is what a manifest says of the processes that it starts and of their files.
type Pod struct {
	Namespace, Name string
	// Init are the containers that run before the others at every start.
	Init []Container
	// Containers has at least one.
	Containers []Container
}

// Container is one program of a pod.
type Container struct {
	Image string
	// Command and Args are as they are written; without a command the image has its own.
	Command, Args []string
	// Env holds NAME=value; what comes from elsewhere in the cluster is empty.
	Env []string
	Dir string
	// mounts lead from paths inside to the host's, which are empty where the volume is
	// none of the host's folders.
	mounts []mount
}

type mount struct{ inside, host string }

// maxSize is more than any manifest has.
const maxSize = 1 << 20

// ReadFile gives the text of a manifest.
func ReadFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxSize {
		return nil, i18n.Errorf("read manifest: %s is no manifest", path)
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

// Read reads a manifest, YAML or JSON. What a kubelet would not start is an error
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
		return Pod{}, i18n.Errorf("read static pod: it is a %q of %q, not a v1 Pod", m.Kind, m.APIVersion)
	case m.Metadata.Name == "":
		return Pod{}, i18n.Errorf("read static pod: it has no name")
	case len(m.Spec.Containers) == 0:
		return Pod{}, i18n.Errorf("read static pod: it has no container")
	}
	p := Pod{Namespace: m.Metadata.Namespace, Name: m.Metadata.Name}
	if p.Namespace == "" {
		p.Namespace = "default"
	}
	for _, c := range m.Spec.Init {
		p.Init = append(p.Init, c.with(m.Spec.Volumes))
	}
	for _, c := range m.Spec.Containers {
		p.Containers = append(p.Containers, c.with(m.Spec.Volumes))
	}
	return p, nil
}

// Identify gives the name and namespace of a pod, also of one that no kubelet would start any
// more: it may run since before its manifest was changed.
func Identify(text []byte) (Pod, bool) {
	m, err := decode(text)
	if m.Metadata.Namespace == "" {
		m.Metadata.Namespace = "default"
	}
	return Pod{Namespace: m.Metadata.Namespace, Name: m.Metadata.Name}, err == nil && m.Kind == "Pod" && m.Metadata.Name != ""
}

// decode takes a key that stands twice as the kubelet does: the last one counts.
func decode(text []byte) (m manifest, err error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return m, i18n.Errorf("read static pod: %w", err)
	}
	if doc.IsZero() {
		return m, nil
	}
	lastCounts(&doc)
	if err := doc.Decode(&m); err != nil {
		return m, i18n.Errorf("read static pod: %w", err)
	}
	return m, nil
}

func lastCounts(n *yaml.Node) {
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
		lastCounts(c)
	}
}

func (c container) with(volumes []volume) Container {
	out := Container{Image: c.Image, Command: c.Command, Args: c.Args, Dir: c.Dir}
	for _, e := range c.Env {
		out.Env = append(out.Env, e.Name+"="+e.Value)
	}
	for _, m := range c.Mounts {
		at := mount{inside: filepath.Clean(m.Path)}
		for _, v := range volumes {
			if v.Name == m.Name && v.Host.Path != "" {
				at.host = filepath.Join(v.Host.Path, m.Sub)
			}
		}
		out.mounts = append(out.mounts, at)
	}
	return out
}

// Is tells whether two manifests define the same pod: a kubelet that reads both runs
// either of them.
func (p Pod) Is(other Pod) bool { return p.Namespace == other.Namespace && p.Name == other.Name }

// Main is the container that the pod is there for.
func (p Pod) Main() Container { return p.Containers[0] }

// Words are the command and its arguments as they are written.
func (c Container) Words() []string { return slices.Concat(c.Command, c.Args) }

// Argv is what is started: the words with the variables in them replaced.
func (c Container) Argv() []string { return cmdline.PodVariables(c.Words(), c.Env) }

// OnHost gives the host's path of one inside. Where no folder of the host carries it, ok
// is false and the path what it was.
func (c Container) OnHost(path string) (on string, ok bool) {
	path = filepath.Clean(path)
	var best mount
	for _, m := range c.mounts {
		if len(m.inside) > len(best.inside) && (path == m.inside || strings.HasPrefix(path, strings.TrimSuffix(m.inside, "/")+"/")) {
			best = m
		}
	}
	if best.host == "" {
		return path, false
	}
	return filepath.Join(best.host, strings.TrimPrefix(path, best.inside)), true
}

// FileFlags are the values of flags that name a file to be read, such as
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
