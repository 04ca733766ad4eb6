package bundle

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"sort"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/distro"
)

// Options select what to collect.
type Options struct {
	Host string // the host's name in salvor.yaml
	// Root is prepended to every path. Only tests set it.
	Root string
	// Node selects the distribution whose files are collected, wherever its settings put them.
	Node cluster.Node
	// Files are additional files and directories, from salvor.yaml.
	Files []string
	// Commands are command lines. The files that their flags refer to are collected.
	Commands []string
	// Units are systemd units to collect in addition to the well-known ones.
	Units []string
	// NoDefaults omits the well-known paths and all units.
	NoDefaults bool
}

// Add includes a component's static pod manifest or systemd unit. Either may be empty.
func (o *Options) Add(manifest, unit string) {
	if manifest != "" {
		o.Commands = append(o.Commands, "config-file="+manifest)
	}
	if unit != "" {
		o.Units = append(o.Units, unit)
	}
}

const (
	kubernetesDir = "/etc/kubernetes"
	// maxFile and maxTotal limit the size of one file and of all files, in bytes. A bundle should
	// contain only keys and configuration.
	maxFile  = 4 << 20
	maxTotal = 32 << 20
	// maxHops limits how many references from file to file are followed.
	maxHops = 4
)

// defaultPaths returns the files, directories and glob patterns where common Kubernetes
// distributions keep their control plane files, including those of the given units.
func defaultPaths(extraUnits []string) []string {
	var list []string
	for _, d := range distro.All() {
		usual, _ := d.Archive("", cluster.Node{}) // it reads no file
		list = append(list, usual.Optional...)
	}
	return slices.Concat(list, distro.UnitPaths("containerd*", "docker*", "crio*", "k0s*", "keepalived*", "haproxy*"), distro.UnitPaths(extraUnits...),
		[]string{"/etc/containerd", "/etc/crictl.yaml", "/etc/crio", "/etc/docker/daemon.json", "/etc/cni/net.d", "/etc/hosts",
			"/etc/haproxy", "/etc/keepalived", "/etc/kube-lb", "/etc/k0s", "/var/lib/k0s/pki"})
}

type collector struct {
	opts       Options
	host       Host
	seen       map[string]bool
	totalBytes int64

	scanned                    map[string]bool // the directories already scanned
	reference, requiredSetting *regexp.Regexp
}

// Collect reads the control plane files on this host. It never fails: unreadable files are listed
// in Host.Missing.
func Collect(o Options) Host {
	name, _ := os.Hostname() // the name is optional
	c := &collector{opts: o, seen: map[string]bool{}, scanned: map[string]bool{}, reference: regexp.MustCompile(reference), requiredSetting: regexp.MustCompile(requiredSetting), host: Host{Name: o.Host, Hostname: name, OS: runtime.GOOS + "/" + runtime.GOARCH, Files: []File{}}}
	paths := o.Files
	if !o.NoDefaults {
		own, err := distro.OfNode(o.Node).Archive(o.Root, o.Node)
		if err != nil {
			c.recordMissing(o.Node.Unit(), err.Error())
		}
		c.host.Server, o.Files = own.Server, append(own.Required, o.Files...)
		// A server's keys come before its manifests, which could use up the size limit.
		paths = slices.Concat(defaultPaths(o.Units), o.Files, own.Optional)
	}
	for _, p := range paths {
		matches, err := filepath.Glob(c.fullPath(p))
		if err != nil || (len(matches) == 0 && slices.Contains(o.Files, p)) {
			c.recordMissing(p, "file does not exist")
		}
		for _, m := range matches {
			c.walk(m)
		}
	}
	for _, command := range o.Commands {
		c.followReferences("salvor.yaml", command)
	}
	if s := c.host.Server; s != nil {
		c.followReferences(o.Node.Unit(), strings.Join(s.APIServerFlags, "\n"))
	}
	// Each round follows the references in the files that the previous round collected.
	for hop, from := 0, 0; hop < maxHops && from < len(c.host.Files); hop++ {
		to := len(c.host.Files)
		for _, f := range c.host.Files[from:to] {
			if mayReferenceFiles(f) && !c.host.InServerDir(f.Path) { // its manifests have the paths of containers
				c.followReferences(f.Path, string(f.Data))
			}
		}
		from = to
	}
	c.recordImages()
	sort.Slice(c.host.Files, func(i, j int) bool { return c.host.Files[i].Path < c.host.Files[j].Path })
	return c.host
}

// fullPath prepends Options.Root to a path on the host, and hostPath removes it.
func (c *collector) fullPath(p string) string { return filepath.Join(c.opts.Root, p) }

func (c *collector) hostPath(full string) string {
	return "/" + strings.TrimPrefix(strings.TrimPrefix(full, c.opts.Root), "/")
}

// walk collects a file, or a directory recursively.
func (c *collector) walk(full string) {
	_ = filepath.WalkDir(full, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			c.recordMissing(c.hostPath(p), describeError(err))
			if d != nil && d.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		if !d.IsDir() {
			c.collectFile(p, d)
		} else if d.Name() == "tmp" || d.Name() == ".git" { // kubeadm keeps old data dirs in tmp
			return fs.SkipDir
		}
		return nil
	})
}

// collectFile collects a regular file or a symbolic link, unless it has been seen before.
func (c *collector) collectFile(full string, d fs.DirEntry) {
	p := c.hostPath(full)
	if c.seen[p] {
		return
	}
	c.seen[p] = true
	info, err := d.Info()
	if err != nil {
		c.recordMissing(p, describeError(err))
		return
	}
	f := fileOf(p, info)
	switch {
	case info.Mode()&fs.ModeSymlink != 0:
		c.collectLink(full, f)
		return
	case !info.Mode().IsRegular():
		return
	case info.Size() > maxFile || c.totalBytes+info.Size() > maxTotal:
		c.host.Missing = append(c.host.Missing, note(MissingTooLarge, "host", c.opts.Host, "path", p))
		return
	}
	if f.Data, err = os.ReadFile(full); err != nil {
		c.recordMissing(p, describeError(err))
		return
	}
	c.totalBytes += int64(len(f.Data))
	c.host.Files = append(c.host.Files, f)
}

// fileOf describes a file without its content.
func fileOf(p string, info fs.FileInfo) File {
	f := File{Path: p, Mode: info.Mode().Perm(), Modified: info.ModTime().UTC()}
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		f.UID, f.GID = int(st.Uid), int(st.Gid)
	}
	return f
}

// collectLink records a symbolic link and collects its target.
func (c *collector) collectLink(full string, f File) {
	to, err := os.Readlink(full)
	if err != nil {
		c.recordMissing(f.Path, describeError(err))
		return
	}
	f.Link = to
	c.host.Files = append(c.host.Files, f)
	if to == "/dev/null" { // a masked unit
		return
	}
	if !path.IsAbs(to) {
		to = path.Join(path.Dir(f.Path), to)
	}
	if info, err := os.Lstat(c.fullPath(to)); err != nil {
		c.recordMissing(f.Path, "symbolic link to "+to+", which cannot be read")
	} else if info.IsDir() {
		c.collectLinkedDir(to)
	} else {
		c.collectFile(c.fullPath(to), fs.FileInfoToDirEntry(info))
	}
}

// recordMissing notes that a file cannot be collected. The first reason for a path wins.
func (c *collector) recordMissing(p, why string) {
	if !slices.ContainsFunc(c.host.Missing, func(n Note) bool { return n.Args["path"] == p }) {
		c.host.Missing = append(c.host.Missing, note(MissingFile, "host", c.opts.Host, "path", p, "why", why))
	}
}

func describeError(err error) string {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "file does not exist"
	case errors.Is(err, fs.ErrPermission):
		return "permission denied: run as root"
	}
	return err.Error()
}

// mayReferenceFiles reports whether f is a configuration file that can refer to other files.
func mayReferenceFiles(f File) bool {
	if f.Link != "" || len(f.Data) > 256<<10 {
		return false
	}
	switch path.Ext(f.Path) {
	case ".yaml", ".yml", ".conf", ".env", ".service", ".json", ".toml", ".kubeconfig", ".config":
		return true
	}
	return strings.Contains(f.Path, "/default/") || strings.Contains(f.Path, "/sysconfig/")
}

// reference matches an absolute path that is the value of a flag, YAML field or variable.
const reference = `(?m)(?:--)?([A-Za-z][A-Za-z0-9_.-]*)[=:]\s*["']?(/[A-Za-z0-9._@+/-]+)`

// requiredSetting matches the names of settings whose file must exist.
const requiredSetting = `(?i)(cert|key|ca|authority)[-_]?file$|-config$|^kubeconfig$|kubeconfig$|^(client-certificate|client-key|certificate-authority|config-file)$|[-_](certfile|keyfile|cafile)$|-policy-file$|-config-file$|clientCAFile$|EnvironmentFile$`

// followReferences collects the files that text refers to, and the files next to any CA among them.
// from names the text's origin in notes.
func (c *collector) followReferences(from, text string) {
	toHostPath := hostPathMapper(text)
	for _, m := range c.reference.FindAllStringSubmatch(text, -1) {
		setting := m[1]
		p, isOnHost := toHostPath(path.Clean(m[2]))
		required := c.requiredSetting.MatchString(setting) && !strings.Contains(setting, "bootstrap") // the bootstrap kubeconfig is removed after a join
		isVirtual := strings.HasPrefix(p, "/proc/") || strings.HasPrefix(p, "/dev/")
		if wanted := required || looksRelevant(p); !wanted || isVirtual {
			continue
		}
		info, err := os.Stat(c.fullPath(p))
		switch {
		case err != nil && required && isOnHost && !c.seen[p] && !c.host.isServerSetting(from): // a later file may override that
			c.recordMissing(p, describeError(err)+"; referenced by "+from+" ("+setting+")")
		case err == nil && info.Mode().IsRegular():
			p = c.resolve(p)
			if !c.seen[p] {
				c.walk(c.fullPath(p))
			}
			if required && info.Size() <= maxFile && c.isCA(p) {
				c.collectAroundCA(setting, p)
			}
		}
	}
}

// looksRelevant reports, by its path, whether to collect a referenced file that is not required.
func looksRelevant(p string) bool {
	switch path.Ext(p) {
	case ".crt", ".key", ".pem", ".pub", ".kubeconfig":
		return true
	case ".yaml", ".yml", ".conf", ".env", ".json":
		return strings.HasPrefix(p, "/etc/")
	}
	return false
}

func (c *collector) recordImages() {
	image := regexp.MustCompile(`(?m)^\s*-?\s*image:\s*["']?([^\s"'#]+)`)
	for _, f := range c.host.Files {
		if path.Ext(f.Path) != ".yaml" || !strings.Contains(strings.Replace(f.Path, ".salvor/", "/", 1), "/manifests/") { // enabled or disabled
			continue
		}
		for _, m := range image.FindAllSubmatch(f.Data, -1) {
			if !slices.Contains(c.host.Images, string(m[1])) {
				c.host.Images = append(c.host.Images, string(m[1]))
			}
		}
	}
	sort.Strings(c.host.Images)
}
