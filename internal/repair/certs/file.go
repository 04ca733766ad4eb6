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
		to, err := os.Readlink(r.at(path))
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
	info, err := os.Stat(r.at(real))
	if err != nil {
		return nil, real, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFile {
		return nil, real, i18n.Errorf("%s is not a certificate file", real)
	}
	data, err = os.ReadFile(r.at(real))
	return data, real, err
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// file adds the certificates in a file: all of them for a CA bundle, and otherwise only the first,
// which is the leaf.
func (r *reader) file(path, key string, u User) {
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
		made := Certificate{Digest: digest(data), Key: r.keyOf(c, real, key)}
		if made.Key == "" && key != "" && !c.IsCA {
			made.Key, made.WrongKey = r.resolve(key), true
		}
		if real != path {
			made.File = real
		}
		r.addCertificate(c, path, real, made, u)
	}
}

// addUser adds a user to a file that is already listed under any path, and reports whether it is.
func (r *reader) addUser(path string, u User) bool {
	known := r.find(path)
	for _, i := range known {
		users := &r.list.Certificates[i].Users
		if u.Program == "" || slices.ContainsFunc(*users, func(o User) bool { return o.Program == u.Program }) {
			continue
		}
		*users = append(*users, u)
	}
	return len(known) > 0
}

// find returns the list indexes of a file's certificates.
func (r *reader) find(path string) []int {
	info, err := os.Stat(r.at(r.resolve(path)))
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

func (r *reader) addCertificate(c *x509.Certificate, path, real string, made Certificate, u User) {
	info, err := os.Stat(r.at(real))
	if err != nil {
		r.recordUnread(path, err)
		return
	}
	made.Certificate = pki.Describe(c, path, useOf(c))
	made.PublicKey = digest(c.RawSubjectPublicKeyInfo)
	made.SelfSigned = c.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil || strings.Contains(c.Issuer.CommonName, throwawayCAMarker)
	if u.Program != "" {
		made.Users = []User{u}
	}
	r.list.Certificates = append(r.list.Certificates, made)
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
func (r *reader) keyOf(c *x509.Certificate, path, named string) string {
	base := strings.TrimSuffix(path, filepath.Ext(path))
	for _, candidate := range []string{named, path, base + ".key", base + "-key.pem", base + ".key.pem"} {
		if candidate == "" {
			continue
		}
		data, real, err := r.read(candidate)
		if err != nil {
			continue
		}
		if key, err := privateKey(data); err == nil && samePublic(key.Public(), c.PublicKey) {
			return real
		}
	}
	return ""
}

// kubeconfig adds the client certificate of a kubeconfig's current user. own is false for a user's
// personal kubeconfig, which may be for another cluster and is added only if a known CA signed it.
func (r *reader) kubeconfig(path string, p node.Program, own bool) {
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
		if own {
			r.recordUnread(path, err)
		}
		return
	}
	if len(access.Client) == 0 {
		if access.ClientFile != "" && own {
			u.Former, u.Reloads = false, p.Name != programKubelet // client-go reloads certificate files (transport.go, loadTLSFiles)
			r.file(access.ClientFile, "", u)
		}
		return // no embedded certificate: it uses a file, a token or a credential plugin
	}
	all, err := pki.ParsePEM(access.Client)
	if err != nil {
		r.recordUnread(path, err)
		return
	}
	if !own && !slices.ContainsFunc(r.parsed, func(ca *x509.Certificate) bool { return ca.IsCA && all[0].CheckSignatureFrom(ca) == nil }) {
		return
	}
	if !own && !embedsKey(data, all[0]) { // otherwise anyone could paste in a certificate and be issued a key for it
		return
	}
	made := Certificate{Digest: digest(data), Embedded: true, Key: real}
	if real != path {
		made.File = real
	}
	r.addCertificate(all[0], path, real, made, u)
}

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
