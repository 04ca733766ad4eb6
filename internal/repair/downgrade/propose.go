package downgrade

import (
	"bytes"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/readdress"
	"github.com/salvor-project/salvor/internal/repair/setup"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

const (
	etcd    = "etcd"
	kubelet = "kubelet"
)

// draft is a downgrade while it is being made.
type draft struct {
	hostfiles.Downgrade
	host  setup.Host
	setup Setup
	// earlier has the host's files in the backup.
	earlier map[string][]byte
}

// Propose returns the changes that give the local host the setup of a backup. A control plane node that
// the upgrade has not touched keeps its files. It changes nothing.
func Propose(ctx context.Context, h setup.Host, s Setup) (hostfiles.Downgrade, error) {
	d := &draft{Downgrade: hostfiles.Downgrade{Host: h.Name}, host: h, setup: s, earlier: s.Files[h.Name]}
	manifests := h.Config.Manifests(h.Name)
	if len(manifests) == 0 {
		d.revertKubelet(h.KubernetesVersions(ctx)[kubelet])
		return d.Downgrade, nil
	}
	if d.Began = d.firstChange(manifests); d.Began.IsZero() {
		return d.Downgrade, nil
	}
	for _, program := range slices.Sorted(maps.Keys(manifests)) {
		if err := d.revertManifest(program, manifests[program]); err != nil {
			return hostfiles.Downgrade{}, i18n.Errorf("%s: %w", manifests[program], err)
		}
	}
	d.revertKubelet(h.KubernetesVersions(ctx)[kubelet])
	return d.Downgrade, nil
}

// current returns a file as it is now. A manifest may be disabled.
func (d *draft) current(path string) setup.Item {
	item := setup.Host{}.File(readdress.Locate(d.host.Path(path)))
	item.Name = path
	return item
}

// write adds a file, unless it already has that content.
func (d *draft) write(program, path string, data []byte) {
	now := d.current(path)
	if bytes.Equal(now.Data, data) {
		return
	}
	d.Edits = append(d.Edits, cluster.FileEdit{Change: setup.Diff(now, now.With(data)), Before: hostfiles.Digest(now.Data), After: hostfiles.Digest(data)})
	d.Files = append(d.Files, bundle.File{Path: path, Data: data})
	if !slices.Contains(d.Restart, program) {
		d.Restart = append(d.Restart, program)
	}
}

// firstChange returns when the first upgrade since the backup began, or the zero time. A later edit
// hides the time of a manifest, but not that of the directory that kubeadm creates first.
func (d *draft) firstChange(manifests map[string]string) time.Time {
	var times []time.Time
	const prefix = node.KubeadmManifestBackups
	for _, dir := range d.sinceBackup(prefix + "*") {
		named, _ := time.ParseInLocation("2006-01-02-15-04-05", strings.TrimPrefix(dir, prefix), time.Local) // else the backup's time counts
		times = append(times, named, modified(d.host.Path(dir)))
	}
	for program, path := range manifests {
		image := staticpod.Image(d.current(path).Data)
		changed := image != staticpod.Image(d.earlier[path])
		if d.earlier[path] == nil {
			changed = cluster.ImageVersion(image) != d.versionOf(program)
		}
		if changed {
			times = append(times, modified(readdress.Locate(d.host.Path(path))))
		}
	}
	if len(times) == 0 {
		return time.Time{}
	}
	if first := slices.MinFunc(times, time.Time.Compare); first.After(d.setup.Taken) {
		return first.UTC()
	}
	return d.setup.Taken
}

func (d *draft) versionOf(program string) string {
	if program == etcd {
		return d.setup.Etcd
	}
	return d.setup.Version
}

// sinceBackup returns the paths that match a pattern and were modified after the backup, oldest first.
func (d *draft) sinceBackup(pattern string) []string {
	at := func(name string) time.Time { return modified(d.host.Path(name)) }
	names := slices.DeleteFunc(d.host.Glob(pattern), func(name string) bool { return !at(name).After(d.setup.Taken) })
	slices.SortFunc(names, func(a, b string) int { return at(a).Compare(at(b)) })
	return names
}

// modified returns the modification time of a file or, if it is missing, of its directory.
func modified(path string) time.Time {
	for _, name := range []string{path, filepath.Dir(path)} {
		if info, err := os.Stat(name); err == nil {
			return info.ModTime()
		}
	}
	return time.Time{}
}

// WithImages adds which of the backup's images the container runtime has.
func WithImages(ctx context.Context, p hostfiles.Downgrade, n cluster.Node, s Setup) (hostfiles.Downgrade, error) {
	runtime, err := cri.Dial(ctx, node.RuntimeSocket(n))
	if err != nil {
		return p, err
	}
	defer runtime.Close()
	exportable := runtime.Exportable(ctx, s.Images)
	for _, name := range s.Images {
		image := cluster.Image{Name: name, Exportable: exportable[name]}
		if image.Present, err = runtime.HasImage(ctx, name); err != nil {
			return p, err
		}
		for _, f := range p.Files {
			if staticpod.Image(f.Data) == name {
				image.For = append(image.For, f.Path)
			}
		}
		p.Images = append(p.Images, image)
	}
	return p, nil
}
