package operate

import (
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// moveOut renames the manifest, and every other file that defines its pod, out of the kubelet's
// directory. It is idempotent.
func moveOut(m node.Manifest, p staticpod.Pod) error {
	duplicates, err := m.Duplicates(p)
	if err != nil {
		return err
	}
	for name := range duplicates {
		if err := moveFileOut(m, name); err != nil {
			return err
		}
	}
	if !exists(m.Enabled()) {
		return nil
	}
	return moveFileOut(m, m.Name)
}

// moveFileOut moves one file from the kubelet's directory to the directory for disabled manifests. An
// existing file with the same name is renamed, not replaced.
func moveFileOut(m node.Manifest, name string) error {
	to := filepath.Join(m.DisabledDir, name)
	err := durable.MakeDir(m.DisabledDir)
	if err == nil && exists(to) {
		err = durable.Rename(to, to+olderSuffix())
	}
	if err == nil {
		err = durable.Rename(filepath.Join(m.Dir, name), to)
	}
	if err != nil {
		return i18n.Errorf("move manifest out of the kubelet's directory: %w", err)
	}
	return nil
}

func olderSuffix() string { return ".older-" + time.Now().UTC().Format("20060102T150405.000000Z") }

func moveIn(m node.Manifest) error {
	if err := durable.Rename(m.Disabled(), m.Enabled()); err != nil {
		return i18n.Errorf("move manifest back: %w", err)
	}
	return nil
}

func originalPath(m node.Manifest, caseName string) string {
	return m.Disabled() + ".older-case-" + filepath.Base(caseName)
}

// saveOriginal saves the manifest, enabled or not, as the original from before a case. It never
// replaces an original that was saved earlier.
func saveOriginal(m node.Manifest, caseName string) error {
	if caseName == "" || exists(originalPath(m, caseName)) {
		return nil
	}
	if err := durable.MakeDir(m.DisabledDir); err != nil {
		return err
	}
	if err := os.Link(m.Path(), originalPath(m, caseName)); err != nil {
		return i18n.Errorf("save the original manifest: %w", err)
	}
	return durable.SyncDir(m.DisabledDir)
}

// replaceManifest atomically replaces the manifest at its current path, so that the kubelet never
// reads a partial file. The old one is kept under another name.
func replaceManifest(m node.Manifest, content []byte) error {
	if err := durable.MakeDir(m.DisabledDir); err != nil {
		return err
	}
	if err := os.Link(m.Path(), m.Disabled()+olderSuffix()); err != nil {
		return i18n.Errorf("save the previous manifest: %w", err)
	}
	if err := replace(filepath.Join(m.DisabledDir, "."+m.Name+".new"), m.Path(), content); err != nil {
		return i18n.Errorf("replace manifest: %w", err)
	}
	return nil
}
