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
func (c *collector) collectAroundCA(word, ca string) {
	dir := path.Dir(ca)
	if isSystemCADir(dir) {
		return
	}
	if regexp.MustCompile(ownCASetting).MatchString(word) && !slices.Contains(c.host.Authorities, ca) {
		c.host.Authorities = append(c.host.Authorities, ca)
	}
	if c.scanned[dir] {
		return
	}
	c.scanned[dir] = true
	below := maxDepth
	if strings.Count(dir, "/") < 2 { // do not descend into shared directories such as /etc, /root or /srv
		below = 0
	}
	left := maxEntries
	c.scanDir(dir, below, &left, isPKIFile)
}

// isCA reports whether a file contains a CA certificate.
func (c *collector) isCA(p string) bool {
	data, err := os.ReadFile(c.at(p))
	return err == nil && slices.ContainsFunc(certificates(data), func(x *x509.Certificate) bool { return x.IsCA })
}

// collectLinkedDir collects every file in a directory that a symbolic link points to.
func (c *collector) collectLinkedDir(dir string) {
	whole := dir + "/" // a separate key, because collectAroundCA may have taken only some of the files
	if c.scanned[whole] || isSystemCADir(dir) {
		return
	}
	c.scanned[whole] = true
	left := maxEntries
	c.scanDir(dir, maxDepth, &left, func(string, []byte) bool { return true })
}

// isSystemCADir reports whether dir may hold the operating system's public CAs.
func isSystemCADir(dir string) bool {
	return slices.ContainsFunc([]string{"/etc/ssl/certs", "/etc/pki/tls", "/etc/pki/ca-trust", "/etc/ca-certificates", "/usr/share", "/usr/local/share/ca-certificates", "/usr/lib"},
		func(s string) bool { return dir == s || strings.HasPrefix(dir, s+"/") })
}

// scanDir collects the wanted files in dir and up to below levels of subdirectories.
func (c *collector) scanDir(dir string, below int, left *int, want func(name string, data []byte) bool) {
	entries, err := os.ReadDir(c.at(dir))
	if err != nil {
		c.recordMissing(dir, reason(err))
		return
	}
	for _, e := range entries {
		p := path.Join(dir, e.Name())
		if *left--; *left < 0 {
			c.recordMissing(dir, "too many files to scan: list the ones you need in backup.files")
			return
		}
		switch {
		case strings.HasPrefix(e.Name(), ".") || e.Name() == "tmp" || c.seen[p]:
		case e.IsDir():
			if below > 0 {
				c.scanDir(p, below-1, left, want)
			}
		default:
			if info, err := os.Stat(c.at(p)); err != nil || !info.Mode().IsRegular() || info.Size() > maxFile {
				continue
			}
			if data, err := os.ReadFile(c.at(p)); err != nil || want(e.Name(), data) { // take records an unreadable file as missing
				c.take(c.at(p), e)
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
	const most = 40 // Linux's limit on symbolic links in a path
	done, rest := "/", strings.Split(strings.Trim(p, "/"), "/")
	for links := 0; len(rest) > 1 && links < most; {
		next := path.Join(done, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(c.at(next))
		if err != nil {
			return p
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			done = next
			continue
		}
		to, err := os.Readlink(c.at(next))
		if err != nil {
			return p
		}
		if done != "/" && !c.seen[next] {
			c.seen[next] = true
			f := fileOf(next, info)
			f.Link = to
			c.host.Files = append(c.host.Files, f)
		}
		if !path.IsAbs(to) {
			to = path.Join(done, to)
		}
		links++
		done, rest = "/", append(strings.Split(strings.Trim(path.Clean(to), "/"), "/"), rest...)
	}
	return path.Join(done, path.Join(rest...))
}

// onHost returns a function that maps a path mentioned in text to the path on the host. They differ
// if text is a static pod with volume mounts. The function returns false for a path in the image.
func onHost(text string) func(string) (string, bool) {
	pod, err := staticpod.Read([]byte(text))
	return func(p string) (string, bool) {
		if err != nil {
			return p, true // text is not a pod manifest
		}
		return pod.Main().OnHost(p)
	}
}
