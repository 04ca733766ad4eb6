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
	// maxEntries bounds how many names are looked through around one CA, or
	// behind one link: what has more is no folder of keys.
	maxEntries = 2000
	// maxBelow is how many folders below it are looked into.
	maxBelow = 3
)

// own are the words before a path by which a control plane names the CAs that it
// is built on. Somebody else's, as of OpenID Connect, keep their keys elsewhere.
const own = `(?i)(^|[-_])(client|trusted|root|etcd)[-_]?ca[-_]?file$|signing-cert-file$|certificate-authority$`

// around takes what lies beside a CA and below its folder: no flag ever names
// etcd/ca.key or front-proxy-ca.key, and kubeadm's certificatesDir is free.
func (c *collector) around(word, ca string) {
	dir := path.Dir(ca)
	if system(dir) {
		return
	}
	if regexp.MustCompile(own).MatchString(word) && !slices.Contains(c.host.Authorities, ca) {
		c.host.Authorities = append(c.host.Authorities, ca)
	}
	if c.folders[dir] {
		return
	}
	c.folders[dir] = true
	below := maxBelow
	if strings.Count(dir, "/") < 2 { // /etc, /root, /srv: everybody's
		below = 0
	}
	left := maxEntries
	c.folder(dir, below, &left, secret)
}

// isCA tells whether a file holds the certificate of a CA.
func (c *collector) isCA(p string) bool {
	data, err := os.ReadFile(c.at(p))
	return err == nil && slices.ContainsFunc(certificates(data), func(x *x509.Certificate) bool { return x.IsCA })
}

// behind takes what lies in a folder that a link leads to.
func (c *collector) behind(dir string) {
	whole := dir + "/" // around a CA only what belongs to it was taken
	if c.folders[whole] || system(dir) {
		return
	}
	c.folders[whole] = true
	left := maxEntries
	c.folder(dir, maxBelow, &left, func(string, []byte) bool { return true })
}

// system tells whether a folder holds the operating system's list of public CAs.
func system(dir string) bool {
	return slices.ContainsFunc([]string{"/etc/ssl/certs", "/etc/pki/tls", "/etc/pki/ca-trust", "/etc/ca-certificates", "/usr/share", "/usr/local/share/ca-certificates", "/usr/lib"},
		func(s string) bool { return dir == s || strings.HasPrefix(dir, s+"/") })
}

// folder takes the files of a folder that are wanted, and of those below it.
func (c *collector) folder(dir string, below int, left *int, want func(name string, data []byte) bool) {
	entries, err := os.ReadDir(c.at(dir))
	if err != nil {
		c.miss(dir, reason(err))
		return
	}
	for _, e := range entries {
		p := path.Join(dir, e.Name())
		if *left--; *left < 0 {
			c.miss(dir, "it holds too many files to be looked through: name the right ones under backup.files")
			return
		}
		switch {
		case strings.HasPrefix(e.Name(), ".") || e.Name() == "tmp" || c.seen[p]:
		case e.IsDir():
			if below > 0 {
				c.folder(p, below-1, left, want)
			}
		default:
			if info, err := os.Stat(c.at(p)); err != nil || !info.Mode().IsRegular() || info.Size() > maxFile {
				continue
			}
			if data, err := os.ReadFile(c.at(p)); err != nil || want(e.Name(), data) { // one that cannot be read is named by take
				c.take(c.at(p), e)
			}
		}
	}
}

// secret tells whether a file beside a CA belongs to it: a key or a certificate
// under any name, and what it was made from.
func secret(name string, data []byte) bool {
	return slices.Contains([]string{".crt", ".cer", ".der", ".key", ".pem", ".pub", ".p12", ".pfx", ".csr", ".srl", ".cnf", ".conf", ".json", ".yaml", ".yml", ".kubeconfig"}, path.Ext(name)) ||
		bytes.Contains(data[:min(len(data), 64<<10)], []byte("-----BEGIN "))
}

// real follows the links among a path's folders, so that a file is taken once and
// at its own place. The links belong to the control plane too; those right below
// the root, as /lib, to the operating system.
func (c *collector) real(p string) string {
	const most = 40 // links, as Linux allows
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

// onHost gives the host's path of a path that a text names, since a static pod may
// see its files elsewhere than they lie; false where it is inside the image.
func onHost(text string) func(string) (string, bool) {
	pod, err := staticpod.Read([]byte(text))
	return func(p string) (string, bool) {
		if err != nil {
			return p, true // not a pod's
		}
		return pod.Main().OnHost(p)
	}
}
