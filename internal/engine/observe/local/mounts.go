package local

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// mountTable reads the mount table of a process, given by its name in /proc.
func (h localHost) mountTable(process string) ([]proc.Mount, error) {
	return proc.Mounts(h.underRoot(proc.Root), process)
}

// mountHolding returns the mount that holds path. The last mount on a mount point is the visible one.
func mountHolding(table []proc.Mount, path string) (found proc.Mount, ok bool) {
	for _, t := range table {
		if within(path, t.Point) && len(t.Point) >= len(found.Point) {
			found, ok = t, true
		}
	}
	return found, ok
}

// readOnlyForEtcd reports whether a directory that is read-only for this process is also
// read-only for etcd. Salvor's own sandbox (ProtectSystem=strict, or a read-only volume of
// its pod) mounts writable file systems read-only. Without evidence of that, it returns true.
func (h localHost) readOnlyForEtcd(dir string, serves func() bool) bool {
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	table, _ := h.mountTable("self")
	own, known := mountHolding(table, dir)
	if own.SuperReadOnly {
		return true
	}
	if known && h.container { // the volume's flag hides that of the host's mount
		return false
	}
	// PID 1 is outside the sandbox of a systemd service.
	table, _ = h.mountTable("1")
	host, hostKnown := mountHolding(table, dir)
	sameFileSystem := known && hostKnown && host.Type == own.Type && host.Source == own.Source
	if sameFileSystem && own.ReadOnly && !host.ReadOnly {
		return false
	}
	return !serves() // a member with quorum could not be on a read-only file system
}

// expectedMount is a mount point in the host's configuration, and the file that defines it.
type expectedMount struct{ point, by string }

// expectedMounts reads /etc/fstab (fstab(5)) and the mount units in
// /etc/systemd/system (systemd.mount(5)).
func (h localHost) expectedMounts() []expectedMount {
	var out []expectedMount
	if b, err := os.ReadFile(h.underRoot("/etc/fstab")); err == nil {
		for line := range strings.Lines(string(b)) {
			f := strings.Fields(line)
			if len(f) < 3 || strings.HasPrefix(f[0], "#") || f[2] == "swap" || !filepath.IsAbs(f[1]) {
				continue
			}
			out = append(out, expectedMount{filepath.Clean(proc.Unescape(f[1])), "/etc/fstab"})
		}
	}
	for _, unit := range h.glob("/etc/systemd/system/*.mount") {
		b, _ := h.read(unit)
		for line := range strings.Lines(string(b)) {
			if v, ok := strings.CutPrefix(strings.TrimSpace(line), "Where="); ok && filepath.IsAbs(v) {
				out = append(out, expectedMount{filepath.Clean(v), unit})
			}
		}
	}
	return out
}

// requiredMounts reads RequiresMountsFor from the unit of the member that owns path. Other units are
// ignored: the setting requires only those mounts that are configured (systemd.unit(5)), and many
// units list /var/lib.
func (h localHost) requiredMounts(path string) []expectedMount {
	unit := h.memberUnitOf(path)
	if unit == "" {
		return nil
	}
	var out []expectedMount
	for _, f := range unitfile.Files(h.root, unit) {
		b, _ := os.ReadFile(f)
		for line := range strings.Lines(string(b)) {
			v, ok := strings.CutPrefix(strings.TrimSpace(line), "RequiresMountsFor=")
			for _, p := range strings.Fields(v) {
				if ok && filepath.IsAbs(p) {
					out = append(out, expectedMount{filepath.Clean(p), h.hostPath(f)})
				}
			}
		}
	}
	return out
}

// memberUnitOf returns the systemd unit of the local member whose data dir or WAL dir is path, or "".
func (h localHost) memberUnitOf(path string) string {
	for _, c := range h.members() {
		if (path == c.DataDir || path == c.WALDir) && c.Run.StaticPod == "" && c.Run.Process == nil {
			return node.UnitName(cmp.Or(c.Run.Systemd, "etcd"))
		}
	}
	return ""
}

func within(path, dir string) bool {
	return path == dir || dir == "/" || strings.HasPrefix(path, dir+"/")
}

// fileSystem measures the file system of a path, and checks whether an expected mount is missing.
func (h localHost) fileSystem(role, path string, table []proc.Mount) (cluster.FileSystem, error) {
	s, err := space(h.underRoot(path))
	if err != nil {
		return cluster.FileSystem{}, err
	}
	mount, _ := mountHolding(table, path)
	out := cluster.FileSystem{Space: s, Role: role, For: path, Device: probe.Device(s.Path), MountPoint: mount.Point, Type: mount.Type, Source: mount.Source}
	out.Path = h.hostPath(s.Path)
	if len(table) == 0 {
		return out, nil // without the mount table, no mount can be called missing
	}
	for _, want := range h.expectedMounts() {
		if want.point != "/" && within(path, want.point) && len(want.point) > len(out.MountPoint) {
			out.Expected, out.ExpectedBy = want.point, want.by
		}
	}
	for _, want := range h.requiredMounts(path) {
		if out.Expected == "" && out.MountPoint == "/" && within(path, want.point) && want.point != "/" {
			out.Expected, out.ExpectedBy = want.point, want.by+" (RequiresMountsFor)"
		}
	}
	return out, nil
}

// fileSystems measures every file system that the control plane depends on.
func (h localHost) fileSystems() []cluster.Known[cluster.FileSystem] {
	type one struct{ role, path string }
	l := h.layout()
	all := []one{{"root", "/"}, {"kubelet", l.KubeletDir}, {"runtime", l.RuntimeDir}, {"logs", "/var/log"}, {"kubernetes", l.ConfigDir},
		{"runtime-state", "/run/containerd"}}
	for _, c := range h.members() {
		all = append(all, one{"etcd-data", c.DataDir})
		if c.WALDir != "" {
			all = append(all, one{"etcd-wal", c.WALDir})
		}
	}
	for _, p := range h.cfg.Snapshots {
		if p.Host == h.host {
			all = append(all, one{"snapshots", p.Path})
		}
	}
	table, _ := h.mountTable("self") // on failure, report the file systems without their mount points
	var out []cluster.Known[cluster.FileSystem]
	for _, o := range all {
		configured := o.role == "etcd-data" || o.role == "etcd-wal" || o.role == "snapshots" // the other paths are only defaults
		if _, err := os.Stat(h.underRoot(o.path)); errors.Is(err, fs.ErrNotExist) && !configured {
			continue
		}
		f, err := h.fileSystem(o.role, o.path, table)
		if err != nil {
			out = append(out, cluster.Unknown[cluster.FileSystem]("%s: %v", o.path, err))
			continue
		}
		out = append(out, cluster.Is(f))
	}
	return out
}
