package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// Manifest is where a static pod's manifest lies: in the kubelet's folder, or, while its pod
// must not run, in one beside it on the same file system.
type Manifest struct {
	// Dir is the kubelet's folder, Kept the other one.
	Dir, Kept string
	// Name is the file's.
	Name string
}

// FindManifest finds the folders of a manifest; it need not exist.
func FindManifest(path string) (Manifest, error) {
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return Manifest{}, i18n.Errorf("find folder of manifests: %w", err)
	}
	m := Manifest{Dir: dir, Name: filepath.Base(path), Kept: dir + ".salvor"}
	var own, parent unix.Stat_t
	if err := errors.Join(unix.Stat(dir, &own), unix.Stat(filepath.Dir(dir), &parent)); err != nil {
		return Manifest{}, i18n.Errorf("look at folder of manifests: %w", err)
	}
	if own.Dev != parent.Dev {
		// A mount point. The kubelet reads neither names that begin with a dot
		// nor folders (pkg/kubelet/config/file.go).
		m.Kept = filepath.Join(dir, ".salvor")
	}
	return m, nil
}

// Enabled is the manifest's path while a kubelet starts its pod.
func (m Manifest) Enabled() string { return filepath.Join(m.Dir, m.Name) }

// Disabled is its path while none does.
func (m Manifest) Disabled() string { return filepath.Join(m.Kept, m.Name) }

// Path is where it lies; Disabled where it does not exist.
func (m Manifest) Path() string {
	if exists(m.Enabled()) {
		return m.Enabled()
	}
	return m.Disabled()
}

// Pod reads the manifest, wherever it lies.
func (m Manifest) Pod() (staticpod.Pod, error) {
	p, err := readPod(m.Enabled())
	if err != nil {
		if kept, err := readPod(m.Disabled()); err == nil {
			return kept, nil
		}
	}
	return p, err
}

// identify names the pod of a manifest that no kubelet would start as it stands. Where even
// the name cannot be read, the file's says it: kubeadm and kubespray call a file as its pod,
// and a second etcd beside the first must not be taken for it.
func (m Manifest) identify(program string) staticpod.Pod {
	for _, path := range []string{m.Enabled(), m.Disabled()} {
		if b, err := staticpod.ReadFile(path); err == nil {
			if p, ok := staticpod.Identify(b); ok {
				return p
			}
		}
	}
	name := strings.TrimSuffix(m.Name, filepath.Ext(m.Name))
	if !strings.HasPrefix(name, program) {
		name = program
	}
	return staticpod.Pod{Namespace: "kube-system", Name: name}
}

func readPod(path string) (staticpod.Pod, error) {
	b, err := staticpod.ReadFile(path)
	if err != nil {
		return staticpod.Pod{}, err
	}
	return staticpod.Read(b)
}

// Doubles are the other files in the kubelet's folder that define a pod, by name: the
// kubelet reads every one that does not begin with a dot, and which of two wins is chance.
func (m Manifest) Doubles(of staticpod.Pod) (map[string]staticpod.Pod, error) {
	entries, err := os.ReadDir(m.Dir)
	if err != nil {
		return nil, i18n.Errorf("read folder of manifests: %w", err)
	}
	out := map[string]staticpod.Pod{}
	for _, e := range entries {
		if e.IsDir() || e.Name() == m.Name || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		// One that is gone meanwhile is none.
		if p, err := readPod(filepath.Join(m.Dir, e.Name())); err == nil && p.Is(of) {
			out[e.Name()] = p
		}
	}
	return out, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
