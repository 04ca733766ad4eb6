package certs

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
)

// resolve returns the path that a symbolic link leads to.
func (r *reader) resolve(path string) string {
	for range 10 {
		to, err := os.Readlink(r.underRoot(path))
		if err != nil {
			break
		}
		if !filepath.IsAbs(to) {
			to = filepath.Join(filepath.Dir(path), to)
		}
		path = filepath.Clean(to)
	}
	return path
}

// read returns a file's content and its real path.
func (r *reader) read(path string) (data []byte, real string, err error) {
	real = r.resolve(path)
	info, err := os.Stat(r.underRoot(real))
	if err != nil {
		return nil, real, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFile {
		return nil, real, i18n.Errorf("%s is not a certificate file", real)
	}
	data, err = os.ReadFile(r.underRoot(real))
	return data, real, err
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// addFile adds the certificates in a file: all of them for a CA bundle, and otherwise only the first,
// which is the leaf.
func (r *reader) addFile(path, key string, u User) {
	if r.addUser(path, u) {
		return
	}
	data, real, err := r.read(path)
	if err != nil {
		r.recordUnread(path, err)
		return
	}
	all, err := pki.ParsePEM(data)
	if err != nil {
		r.recordUnread(path, err)
		return
	}
	if !all[0].IsCA {
		all = all[:1]
	}
	for _, c := range all {
		entry := Certificate{Digest: digest(data), Key: r.keyOf(c, real, key)}
		if entry.Key == "" && key != "" && !c.IsCA {
			entry.Key, entry.WrongKey = r.resolve(key), true
		}
		if real != path {
			entry.File = real
		}
		r.addCertificate(c, path, real, entry, u)
	}
}

// addUser adds a user to a file that is already listed under any path, and reports whether it is.
func (r *reader) addUser(path string, u User) bool {
	known := r.indexesOf(path)
	for _, i := range known {
		users := &r.list.Certificates[i].Users
		if u.Program == "" || slices.ContainsFunc(*users, func(o User) bool { return o.Program == u.Program }) {
			continue
		}
		*users = append(*users, u)
	}
	return len(known) > 0
}

// indexesOf returns the list indexes of a file's certificates.
func (r *reader) indexesOf(path string) []int {
	info, err := os.Stat(r.underRoot(r.resolve(path)))
	if err != nil {
		return nil
	}
	var out []int
	for i := range r.infos {
		if os.SameFile(info, r.infos[i]) {
			out = append(out, i)
		}
	}
	return out
}

// addCertificate completes entry from c and lists it. path is the configured file, and real its link target.
func (r *reader) addCertificate(c *x509.Certificate, path, real string, entry Certificate, u User) {
	info, err := os.Stat(r.underRoot(real))
	if err != nil {
		r.recordUnread(path, err)
		return
	}
	entry.Certificate = pki.Describe(c, path, useOf(c))
	entry.PublicKey = digest(c.RawSubjectPublicKeyInfo)
	hasThrowawayCA := r.list.IssuedBy == "" && strings.Contains(c.Issuer.CommonName, throwawayCAMarker) // a distribution names its real CAs alike
	entry.SelfSigned = c.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil || hasThrowawayCA
	if u.Program != "" {
		entry.Users = []User{u}
	}
	r.list.Certificates = append(r.list.Certificates, entry)
	r.parsed, r.infos = append(r.parsed, c), append(r.infos, info)
}

func useOf(c *x509.Certificate) string {
	switch {
	case c.IsCA:
		return useCA
	case slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth):
		return useServer
	}
	return useClient
}

// keyOf returns the path of a certificate's private key. It tries the configured key file, the
// certificate's own file, and files named after it.
func (r *reader) keyOf(c *x509.Certificate, path, configuredKey string) string {
	base := strings.TrimSuffix(path, filepath.Ext(path))
	for _, candidate := range []string{configuredKey, path, base + ".key", base + "-key.pem", base + ".key.pem"} {
		if candidate == "" {
			continue
		}
		if data, real, err := r.read(candidate); err == nil && HoldsKey(data, c) {
			return real
		}
	}
	return ""
}

// addKubeconfig adds the client certificate of a kubeconfig's current user. ofCluster is false for a user's
// personal kubeconfig, which may be for another cluster and is added only if a known CA signed it.
func (r *reader) addKubeconfig(path string, p node.Program, ofCluster bool) {
	u := User{}
	if p.Name != "" {
		u = r.startupUser(path, p)
	}
	if r.addUser(path, u) {
		return
	}
	data, real, err := r.read(path)
	if err != nil {
		r.recordUnread(path, err)
		return
	}
	access, err := kubeconfig.Read(path, data)
	if err != nil {
		if ofCluster {
			r.recordUnread(path, err)
		}
		return
	}
	if len(access.Client) == 0 {
		if access.ClientFile != "" && ofCluster {
			u.NeedsRestart, u.Reloads = false, p.Name != programKubelet // client-go reloads certificate files (transport.go, loadTLSFiles)
			r.addFile(access.ClientFile, "", u)
		}
		return // no embedded certificate: it uses a file, a token or a credential plugin
	}
	all, err := pki.ParsePEM(access.Client)
	if err != nil {
		r.recordUnread(path, err)
		return
	}
	if !ofCluster && !slices.ContainsFunc(r.parsed, func(ca *x509.Certificate) bool { return ca.IsCA && all[0].CheckSignatureFrom(ca) == nil }) {
		return
	}
	if !ofCluster && !embedsKey(data, all[0]) { // otherwise anyone could paste in a certificate and be issued a key for it
		return
	}
	entry := Certificate{Digest: digest(data), Embedded: true, Key: real}
	if real != path {
		entry.File = real
	}
	r.addCertificate(all[0], path, real, entry, u)
}

// embedsKey reports whether a kubeconfig contains the private key of c.
func embedsKey(kubeconfig []byte, c *x509.Certificate) bool {
	return slices.ContainsFunc(regexp.MustCompile(`client-key-data"?:\s*["']?([\w+/=]+)`).FindAllSubmatch(kubeconfig, -1), func(found [][]byte) bool {
		key, err := base64.StdEncoding.AppendDecode(nil, found[1])
		return err == nil && HoldsKey(key, c)
	})
}

func (r *reader) recordUnread(path string, err error) {
	if !slices.ContainsFunc(r.list.Unread, func(u Unread) bool { return u.Path == path }) {
		why := i18n.ErrorText(err)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			why = i18n.Textf("file does not exist")
		case errors.Is(err, fs.ErrPermission):
			why = i18n.Textf("permission denied: run as root")
		}
		r.list.Unread = append(r.list.Unread, Unread{Path: path, Why: why.String(), WhyText: why, Denied: errors.Is(err, fs.ErrPermission)})
	}
}
