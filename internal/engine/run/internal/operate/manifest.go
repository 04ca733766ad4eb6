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

// takeOut takes the manifest, and every other file that defines its pod, out of the
// kubelet's folder by rename. A manifest that is out already stays.
func takeOut(m node.Manifest, p staticpod.Pod) error {
	doubles, err := m.Doubles(p)
	if err != nil {
		return err
	}
	for name := range doubles {
		if err := keep(m, name); err != nil {
			return err
		}
	}
	if !exists(m.Enabled()) {
		return nil
	}
	return keep(m, m.Name)
}

// keep moves one file from the kubelet's folder into the one beside it. What lies there
// under its name gets another one: nothing is replaced.
func keep(m node.Manifest, name string) error {
	to := filepath.Join(m.Kept, name)
	err := durable.MakeDir(m.Kept)
	if err == nil && exists(to) {
		err = durable.Rename(to, to+olderTag())
	}
	if err == nil {
		err = durable.Rename(filepath.Join(m.Dir, name), to)
	}
	if err != nil {
		return i18n.Errorf("take manifest out of the kubelet's folder: %w", err)
	}
	return nil
}

func olderTag() string { return ".older-" + time.Now().UTC().Format("20060102T150405.000000Z") }

// putBack puts the manifest back into the kubelet's folder by rename.
func putBack(m node.Manifest) error {
	if err := durable.Rename(m.Disabled(), m.Enabled()); err != nil {
		return i18n.Errorf("put manifest back: %w", err)
	}
	return nil
}

// before is where the manifest from before a case is kept.
func before(m node.Manifest, of string) string {
	return m.Disabled() + ".older-case-" + filepath.Base(of)
}

// keepFor keeps a manifest, wherever it lies, as the one from before a case; the first one
// stays.
func keepFor(m node.Manifest, of string) error {
	if of == "" || exists(before(m, of)) {
		return nil
	}
	if err := durable.MakeDir(m.Kept); err != nil {
		return err
	}
	if err := os.Link(m.Path(), before(m, of)); err != nil {
		return i18n.Errorf("keep the manifest from before: %w", err)
	}
	return durable.SyncDir(m.Kept)
}

// replaceManifest gives a manifest new content where it lies, and keeps the old one under
// another name: a kubelet sees the old one or the new one, never half of it.
func replaceManifest(m node.Manifest, content []byte) error {
	if err := durable.MakeDir(m.Kept); err != nil {
		return err
	}
	if err := os.Link(m.Path(), m.Disabled()+olderTag()); err != nil {
		return i18n.Errorf("keep an older manifest: %w", err)
	}
	if err := replace(filepath.Join(m.Kept, "."+m.Name+".new"), m.Path(), content); err != nil {
		return i18n.Errorf("replace manifest: %w", err)
	}
	return nil
}
