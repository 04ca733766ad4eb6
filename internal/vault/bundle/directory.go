package bundle

import (
	"bytes"
	"crypto/x509"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/host/staticpod"
)

const (
	// maxEntries limits the directory entries scanned around one CA or behind one link. A larger
	// directory is unlikely to be a key directory.
	maxEntries = 2000
	// maxDepth limits the levels of subdirectories scanned.
	maxDepth = 3
)

// ownCASetting matches the settings that name the control plane's own CAs. External CAs, such as
// that of an OpenID Connect provider, keep their keys elsewhere.
const ownCASetting = `(?i)(^|[-_])(client|trusted|root|etcd)[-_]?ca[-_]?file$|signing-cert-file$|certificate-authority$`

// collectAroundCA collects the related files in a CA's directory and its subdirectories. No flag
// refers to etcd/ca.key or front-proxy-ca.key, and kubeadm's certificatesDir can be anywhere.
func (c *collector) collectAroundCA(setting, ca string) {
	dir := path.Dir(ca)
	if isSystemCADir(dir) {
		return
	}
	if regexp.MustCompile(ownCASetting).MatchString(setting) && !slices.Contains(c.host.Authorities, ca) {
		c.host.Authorities = append(c.host.Authorities, ca)
	}
	if c.scanned[dir] {
		return
	}
	c.scanned[dir] = true
	depth := maxDepth
	if strings.Count(dir, "/") < 2 { // do not descend into shared directories such as /etc, /root or /srv
		depth = 0
	}
	entriesLeft := maxEntries
	c.scanDir(dir, depth, &entriesLeft, isPKIFile)
}

func (c *collector) isCA(p string) bool {
	data, err := os.ReadFile(c.fullPath(p))
	return err == nil && slices.ContainsFunc(certificates(data), func(x *x509.Certificate) bool { return x.IsCA })
}

// collectLinkedDir collects every file in a directory that a symbolic link points to.
func (c *collector) collectLinkedDir(dir string) {
	whole := dir + "/" // a separate key, because collectAroundCA may have taken only some of the files
	if c.scanned[whole] || isSystemCADir(dir) {
		return
	}
	c.scanned[whole] = true
	entriesLeft := maxEntries
	c.scanDir(dir, maxDepth, &entriesLeft, func(string, []byte) bool { return true })
}

// isSystemCADir reports whether dir may hold the operating system's public CAs.
func isSystemCADir(dir string) bool {
	return slices.ContainsFunc([]string{"/etc/ssl/certs", "/etc/pki/tls", "/etc/pki/ca-trust", "/etc/ca-certificates", "/usr/share", "/usr/local/share/ca-certificates", "/usr/lib"},
		func(s string) bool { return dir == s || strings.HasPrefix(dir, s+"/") })
}

// scanDir collects the wanted files in dir and up to depth levels of subdirectories. entriesLeft is
// the budget of directory entries for the whole scan.
func (c *collector) scanDir(dir string, depth int, entriesLeft *int, want func(name string, data []byte) bool) {
	entries, err := os.ReadDir(c.fullPath(dir))
	if err != nil {
		c.recordMissing(dir, describeError(err))
		return
	}
	for _, e := range entries {
		p := path.Join(dir, e.Name())
		*entriesLeft--
		if *entriesLeft < 0 {
			c.recordMissing(dir, "too many files to scan: list the ones you need in backup.files")
			return
		}
		switch {
		case strings.HasPrefix(e.Name(), ".") || e.Name() == "tmp" || c.seen[p]:
		case e.IsDir():
			if depth > 0 {
				c.scanDir(p, depth-1, entriesLeft, want)
			}
		default:
			if info, err := os.Stat(c.fullPath(p)); err != nil || !info.Mode().IsRegular() || info.Size() > maxFile {
				continue
			}
			if data, err := os.ReadFile(c.fullPath(p)); err != nil || want(e.Name(), data) { // collectFile records an unreadable file as missing
				c.collectFile(c.fullPath(p), e)
			}
		}
	}
}

// isPKIFile reports whether a file next to a CA belongs to it: a key or certificate under any name,
// or a file used to generate one.
func isPKIFile(name string, data []byte) bool {
	return slices.Contains([]string{".crt", ".cer", ".der", ".key", ".pem", ".pub", ".p12", ".pfx", ".csr", ".srl", ".cnf", ".conf", ".json", ".yaml", ".yml", ".kubeconfig"}, path.Ext(name)) ||
		bytes.Contains(data[:min(len(data), 64<<10)], []byte("-----BEGIN "))
}

// resolve follows the symbolic links among the directories of p, so that a file is collected once,
// under its real path. It collects those links too, except top-level ones such as /lib, which
// belong to the operating system.
func (c *collector) resolve(p string) string {
	const maxLinks = 40 // Linux's limit on symbolic links in a path
	resolved, rest := "/", strings.Split(strings.Trim(p, "/"), "/")
	for links := 0; len(rest) > 1 && links < maxLinks; {
		next := path.Join(resolved, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(c.fullPath(next))
		if err != nil {
			return p
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			resolved = next
			continue
		}
		to, err := os.Readlink(c.fullPath(next))
		if err != nil {
			return p
		}
		if resolved != "/" && !c.seen[next] {
			c.seen[next] = true
			f := fileOf(next, info)
			f.Link = to
			c.host.Files = append(c.host.Files, f)
		}
		if !path.IsAbs(to) {
			to = path.Join(resolved, to)
		}
		links++
		resolved, rest = "/", append(strings.Split(strings.Trim(path.Clean(to), "/"), "/"), rest...)
	}
	return path.Join(resolved, path.Join(rest...))
}

// hostPathMapper returns a function that maps a path mentioned in text to the path on the host. They
// differ if text is a static pod with volume mounts. The function returns false for a path in the image.
func hostPathMapper(text string) func(string) (string, bool) {
	pod, err := staticpod.Read([]byte(text))
	if err != nil { // text is not a pod manifest
		return func(p string) (string, bool) { return p, true }
	}
	return pod.Main().OnHost
}
