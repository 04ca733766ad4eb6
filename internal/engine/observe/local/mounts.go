package local

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// mount is one line of the kernel's mount table.
type mount struct {
	point, kind, source string
	// readOnly is the flag of this mount. superReadOnly is the flag of the file system
	// itself, which applies to all its mounts.
	readOnly, superReadOnly bool
}

// mountTable reads /proc/self/mountinfo (proc(5)). The last mount on a mount point is the visible one.
func (m localHost) mountTable() ([]mount, error) { return m.mountTableOf("self") }

// mountTableOf reads the mount table of a process, given by its name in /proc.
func (m localHost) mountTableOf(process string) ([]mount, error) {
	b, err := os.ReadFile(m.underRoot("/proc/" + process + "/mountinfo"))
	if err != nil {
		return nil, err
	}
	var out []mount
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		for i := 6; i+2 < len(f); i++ {
			if f[i] == "-" {
				out = append(out, mount{point: unescape(f[4]), kind: f[i+1], source: unescape(f[i+2]),
					readOnly: hasReadOnlyOption(f[5]), superReadOnly: hasReadOnlyOption(f[len(f)-1])})
				break
			}
		}
	}
	return out, nil
}

// hasReadOnlyOption reports whether mount options forbid writes. Recent kernels show
// emergency_ro instead of ro when ext4 stops writing after an error.
func hasReadOnlyOption(options string) bool {
	return slices.ContainsFunc(strings.Split(options, ","), func(o string) bool { return o == "ro" || o == "emergency_ro" })
}

// mountSeenBy returns the mount that holds path for a process, and whether it is known.
func (m localHost) mountSeenBy(process, path string) (found mount, ok bool) {
	table, err := m.mountTableOf(process)
	if err != nil {
		return mount{}, false
	}
	for _, t := range table {
		if within(path, t.point) && len(t.point) >= len(found.point) {
			found, ok = t, true
		}
	}
	return found, ok
}

// readOnlyForEtcd reports whether a directory that is read-only for this process is also
// read-only for etcd. Salvor's own sandbox (ProtectSystem=strict, or a read-only volume of
// its pod) mounts writable file systems read-only. Without evidence of that, it returns true.
func (m localHost) readOnlyForEtcd(dir string, serves func() bool) bool {
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	own, known := m.mountSeenBy("self", dir)
	if own.superReadOnly {
		return true
	}
	if known && m.container { // the volume's flag hides that of the host's mount
		return false
	}
	// PID 1 is outside the sandbox of a systemd service.
	host, hostKnown := m.mountSeenBy("1", dir)
	sameFileSystem := known && hostKnown && host.kind == own.kind && host.source == own.source
	if sameFileSystem && own.readOnly && !host.readOnly {
		return false
	}
	return !serves()
}

// unescape undoes the octal escapes of mountinfo and fstab.
func unescape(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+3 < len(s) {
			if n, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				b.WriteByte(byte(n))
				i += 3
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}

// expectedMount is a mount point in the host's configuration, and the file that defines it.
type expectedMount struct{ point, by string }

// expectedMounts reads /etc/fstab (fstab(5)) and the mount units in
// /etc/systemd/system (systemd.mount(5)).
func (m localHost) expectedMounts() []expectedMount {
	var out []expectedMount
	if b, err := os.ReadFile(m.underRoot("/etc/fstab")); err == nil {
		for line := range strings.Lines(string(b)) {
			f := strings.Fields(line)
			if len(f) < 3 || strings.HasPrefix(f[0], "#") || f[2] == "swap" || !filepath.IsAbs(f[1]) {
				continue
			}
			out = append(out, expectedMount{filepath.Clean(unescape(f[1])), "/etc/fstab"})
		}
	}
	units, err := filepath.Glob(m.underRoot("/etc/systemd/system/*.mount"))
	if err != nil {
		return out
	}
	for _, u := range units {
		b, err := os.ReadFile(u)
		if err != nil {
			continue
		}
		for line := range strings.Lines(string(b)) {
			if v, ok := strings.CutPrefix(strings.TrimSpace(line), "Where="); ok && filepath.IsAbs(v) {
				out = append(out, expectedMount{filepath.Clean(v), m.hostPath(u)})
			}
		}
	}
	return out
}

// requiredMounts reads RequiresMountsFor from the unit of the member that owns path. Other units are
// ignored: the setting requires only those mounts that are configured (systemd.unit(5)), and many
// units list /var/lib.
func (m localHost) requiredMounts(path string) []expectedMount {
	unit := m.unitOf(path)
	if unit == "" {
		return nil
	}
	var out []expectedMount
	for _, pattern := range []string{"/etc/systemd/system/" + unit, "/etc/systemd/system/" + unit + ".d/*.conf", "/lib/systemd/system/" + unit} {
		files, err := filepath.Glob(m.underRoot(pattern))
		if err != nil {
			continue
		}
		for _, f := range files {
			b, err := os.ReadFile(f)
			if err != nil {
				continue
			}
			for line := range strings.Lines(string(b)) {
				v, ok := strings.CutPrefix(strings.TrimSpace(line), "RequiresMountsFor=")
				for _, p := range strings.Fields(v) {
					if ok && filepath.IsAbs(p) {
						out = append(out, expectedMount{filepath.Clean(p), m.hostPath(f)})
					}
				}
			}
		}
	}
	return out
}

// unitOf returns the systemd unit of the local member whose data dir or WAL dir is path, or "".
func (m localHost) unitOf(path string) string {
	for _, c := range m.cfg.Members {
		if c.Host != m.host || path != c.DataDir && path != c.WALDir || c.Run.StaticPod != "" || c.Run.Process != nil {
			continue
		}
		switch unit := c.Run.Systemd; {
		case unit == "":
			return "etcd.service"
		case !strings.Contains(unit, "."):
			return unit + ".service"
		default:
			return unit
		}
	}
	return ""
}

// within reports whether path is dir or is inside it.
func within(path, dir string) bool {
	return path == dir || dir == "/" || strings.HasPrefix(path, dir+"/")
}

// fileSystem measures the file system of a path, and checks whether an expected mount is missing.
func (m localHost) fileSystem(role, path string, table []mount) (cluster.FileSystem, error) {
	s, err := space(m.underRoot(path))
	if err != nil {
		return cluster.FileSystem{}, err
	}
	out := cluster.FileSystem{Space: s, Role: role, For: path}
	if info, err := os.Stat(s.Path); err == nil {
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			out.Device = uint64(st.Dev)
		}
	}
	out.Path = m.hostPath(s.Path)
	for _, t := range table {
		if within(path, t.point) && len(t.point) >= len(out.MountPoint) {
			out.MountPoint, out.Type, out.Source = t.point, t.kind, t.source
		}
	}
	if len(table) == 0 {
		return out, nil
	}
	for _, w := range m.expectedMounts() {
		if w.point != "/" && within(path, w.point) && len(w.point) > len(out.MountPoint) {
			out.Expected, out.ExpectedBy = w.point, w.by
		}
	}
	for _, w := range m.requiredMounts(path) {
		if out.Expected == "" && out.MountPoint == "/" && within(path, w.point) && w.point != "/" {
			out.Expected, out.ExpectedBy = w.point, w.by+" (RequiresMountsFor)"
		}
	}
	return out, nil
}

// fileSystems measures every file system that the control plane depends on.
func (m localHost) fileSystems() []cluster.Known[cluster.FileSystem] {
	type one struct{ role, path string }
	all := []one{{"root", "/"}, {"kubelet", kubeletDir}, {"runtime", "/var/lib/containerd"}, {"logs", "/var/log"}, {"kubernetes", kubeDir}}
	for _, c := range m.cfg.Members {
		if c.Host == m.host {
			all = append(all, one{"etcd-data", c.DataDir})
			if c.WALDir != "" {
				all = append(all, one{"etcd-wal", c.WALDir})
			}
		}
	}
	for _, p := range m.cfg.Snapshots {
		if p.Host == m.host {
			all = append(all, one{"snapshots", p.Path})
		}
	}
	table, err := m.mountTable()
	if err != nil {
		table = nil // report the file systems without their mount points
	}
	var out []cluster.Known[cluster.FileSystem]
	for _, o := range all {
		if _, err := os.Stat(m.underRoot(o.path)); errors.Is(err, fs.ErrNotExist) && o.role != "etcd-data" && o.role != "etcd-wal" && o.role != "snapshots" {
			continue
		}
		f, err := m.fileSystem(o.role, o.path, table)
		if err != nil {
			out = append(out, cluster.Unknown[cluster.FileSystem]("%s: %v", o.path, err))
			continue
		}
		out = append(out, cluster.Is(f))
	}
	return out
}
