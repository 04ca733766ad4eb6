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
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/kube"
)

// real gives the file to which a link leads.
func (r *reader) real(path string) string {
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

// read gives a file with where it really lies.
func (r *reader) read(path string) (data []byte, real string, err error) {
	real = r.real(path)
	info, err := os.Stat(r.at(real))
	if err != nil {
		return nil, real, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFile {
		return nil, real, i18n.Errorf("%s is no certificate file", real)
	}
	data, err = os.ReadFile(r.at(real))
	return data, real, err
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// file takes a certificate file: of a bundle of CAs all, otherwise the first, which
// is the one that is shown.
func (r *reader) file(path, key string, u User) {
	if r.add(path, u) {
		return
	}
	data, real, err := r.read(path)
	if err != nil {
		r.miss(path, err)
		return
	}
	all, err := pki.ParsePEM(data)
	if err != nil {
		r.miss(path, err)
		return
	}
	if !all[0].IsCA {
		all = all[:1]
	}
	for _, c := range all {
		made := Certificate{Digest: digest(data), Key: r.keyOf(c, real, key)}
		if made.Key == "" && key != "" && !c.IsCA {
			made.Key, made.WrongKey = r.real(key), true
		}
		if real != path {
			made.File = real
		}
		r.take(c, path, real, made, u)
	}
}

// add notes one more user of a file that is known, under whatever name.
func (r *reader) add(path string, u User) bool {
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

// find gives the places in the list of a file's certificates.
func (r *reader) find(path string) []int {
	info, err := os.Stat(r.at(r.real(path)))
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

func (r *reader) take(c *x509.Certificate, path, real string, made Certificate, u User) {
	info, err := os.Stat(r.at(real))
	if err != nil {
		r.miss(path, err)
		return
	}
	made.Certificate = pki.Describe(c, path, useOf(c))
	made.PublicKey = digest(c.RawSubjectPublicKeyInfo)
	made.SelfSigned = c.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil || strings.Contains(c.Issuer.CommonName, madeBy)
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

// keyOf finds a certificate's private key: the one that its program names, the one
// in the same file, or one that is called after it.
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

// kubeconfig takes the client certificate of a kubeconfig's current user. One of a
// person may lead to another cluster: it counts only if it is this one's.
func (r *reader) kubeconfig(path string, p config.Program, own bool) {
	u := User{}
	if p.Name != "" {
		u = r.from(path, p)
	}
	if r.add(path, u) {
		return
	}
	data, real, err := r.read(path)
	if err != nil {
		r.miss(path, err)
		return
	}
	access, err := kube.ReadKubeconfig(path, data)
	if err != nil {
		if own {
			r.miss(path, err)
		}
		return
	}
	if len(access.Client) == 0 {
		if access.ClientFile != "" && own {
			u.Former, u.Reloads = false, p.Name != programKubelet // client-go reads files again (transport.go, loadTLSFiles)
			r.file(access.ClientFile, "", u)
		}
		return // a token, or a program that gives one
	}
	all, err := pki.ParsePEM(access.Client)
	if err != nil {
		r.miss(path, err)
		return
	}
	if !own && !slices.ContainsFunc(r.parsed, func(ca *x509.Certificate) bool { return ca.IsCA && all[0].CheckSignatureFrom(ca) == nil }) {
		return
	}
	if !own && !embedsKey(data, all[0]) { // anybody can paste a certificate, and would get a key for it
		return
	}
	made := Certificate{Digest: digest(data), Embedded: true, Key: real}
	if real != path {
		made.File = real
	}
	r.take(all[0], path, real, made, u)
}

func embedsKey(kubeconfig []byte, c *x509.Certificate) bool {
	return slices.ContainsFunc(regexp.MustCompile(`client-key-data"?:\s*["']?([\w+/=]+)`).FindAllSubmatch(kubeconfig, -1), func(found [][]byte) bool {
		key, err := base64.StdEncoding.AppendDecode(nil, found[1])
		return err == nil && HoldsKey(key, c)
	})
}

func (r *reader) miss(path string, err error) {
	if !slices.ContainsFunc(r.list.Unread, func(u Unread) bool { return u.Path == path }) {
		why := err.Error()
		switch {
		case errors.Is(err, fs.ErrNotExist):
			why = "it does not exist"
		case errors.Is(err, fs.ErrPermission):
			why = "it may not be read: run as root"
		}
		r.list.Unread = append(r.list.Unread, Unread{path, why, errors.Is(err, fs.ErrPermission)})
	}
}
