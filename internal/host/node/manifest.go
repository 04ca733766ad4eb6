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

// Manifest locates a static pod's manifest. It is in the kubelet's manifest directory or, while the
// pod is disabled, in another directory on the same file system.
type Manifest struct {
	// Dir is the kubelet's manifest directory. DisabledDir holds the disabled manifests.
	Dir, DisabledDir string
	// Name is the file name.
	Name string
}

// FindManifest determines the directories for a manifest. The file does not have to exist.
func FindManifest(path string) (Manifest, error) {
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return Manifest{}, i18n.Errorf("resolve manifest directory: %w", err)
	}
	m := Manifest{Dir: dir, Name: filepath.Base(path), DisabledDir: dir + ".salvor"}
	var own, parent unix.Stat_t
	if err := errors.Join(unix.Stat(dir, &own), unix.Stat(filepath.Dir(dir), &parent)); err != nil {
		return Manifest{}, i18n.Errorf("stat manifest directory: %w", err)
	}
	if own.Dev != parent.Dev {
		// The directory is a mount point, so a sibling would be on another file system. The kubelet ignores
		// subdirectories and names that start with a dot (pkg/kubelet/config/file.go).
		m.DisabledDir = filepath.Join(dir, ".salvor")
	}
	return m, nil
}

// Enabled returns the manifest's path while the pod is enabled.
func (m Manifest) Enabled() string { return filepath.Join(m.Dir, m.Name) }

// Disabled returns the manifest's path while the pod is disabled.
func (m Manifest) Disabled() string { return filepath.Join(m.DisabledDir, m.Name) }

// Path returns Enabled if that file exists, and Disabled otherwise.
func (m Manifest) Path() string {
	if exists(m.Enabled()) {
		return m.Enabled()
	}
	return m.Disabled()
}

// Pod reads the manifest, whether it is enabled or disabled.
func (m Manifest) Pod() (staticpod.Pod, error) {
	p, err := staticpod.Load(m.Enabled())
	if err != nil {
		if disabled, err := staticpod.Load(m.Disabled()); err == nil {
			return disabled, nil
		}
	}
	return p, err
}

// identify returns the pod name for a manifest that the kubelet would reject. If even the name is
// unreadable, it is derived from the file name. kubeadm and kubespray name each file after its pod,
// and a second etcd on the same host must not be mistaken for the first.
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

// Duplicates returns the other files in the manifest directory that define the same pod, by file name.
// The kubelet reads every file that does not start with a dot, and which duplicate wins is undefined.
func (m Manifest) Duplicates(of staticpod.Pod) (map[string]staticpod.Pod, error) {
	entries, err := os.ReadDir(m.Dir)
	if err != nil {
		return nil, i18n.Errorf("read manifest directory: %w", err)
	}
	out := map[string]staticpod.Pod{}
	for _, e := range entries {
		if e.IsDir() || e.Name() == m.Name || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		// Skip files that are invalid or have just been removed.
		if p, err := staticpod.Load(filepath.Join(m.Dir, e.Name())); err == nil && p.Is(of) {
			out[e.Name()] = p
		}
	}
	return out, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
