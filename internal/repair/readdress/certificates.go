package readdress

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// reissueCertificates reissues the serving certificates that lack a new address. They keep their keys, so
// only one file changes for each, and their old names, so that clients can be updated later.
func (h Host) reissueCertificates() (changes []Change, unsignable []string, err error) {
	serving, cas := h.certificateFiles()
	files, err := readAll(serving)
	if err != nil {
		return nil, nil, err
	}
	for _, f := range files {
		all, err := pki.ParsePEM(f.Data)
		if err != nil {
			continue // the certificate rules report it
		}
		names := certs.MissingNames(all[0], h.Config.Moves)
		if len(names) == 0 {
			continue
		}
		signer, ok := signerOf(all[0], append([]string{f.Path}, cas...))
		if !ok {
			unsignable = append(unsignable, f.Path)
			continue
		}
		data, err := signer.AddNames(f.Data, names)
		if err != nil {
			return nil, nil, err
		}
		changes = append(changes, Change{f.Path, data})
	}
	return changes, unsignable, nil
}

// certificateFiles returns the certificates that etcd and the API server present, and etcd's CAs.
func (h Host) certificateFiles() (serving, cas []string) {
	for _, m := range h.Config.Members {
		if c := m.Certificates; m.Host == h.Name && !m.Profile().IssuesCertificates {
			serving, cas = append(serving, c.Server, c.Peer), append(cas, c.CA, c.PeerCA)
		}
	}
	if n, _ := h.Config.Node(h.Name); n.APIServer.StaticPod != "" {
		manifest, _ := os.ReadFile(Locate(n.APIServer.StaticPod)) // textFiles reports the error
		if m := regexp.MustCompile(`--tls-cert-file=([^\s"']+)`).FindSubmatch(manifest); m != nil {
			serving = append(serving, h.underRoot(string(m[1])))
		}
	}
	unset := func(path string) bool { return path == "" }
	return slices.DeleteFunc(serving, unset), slices.DeleteFunc(cas, unset)
}

// signerOf looks for the CA of a certificate, with its key, in the directories of some files.
func signerOf(c *x509.Certificate, near []string) (certs.Signer, bool) {
	var contents [][]byte
	for _, path := range near {
		for _, pattern := range []string{"*.crt", "*.key", "*.pem"} {
			matches, _ := filepath.Glob(filepath.Join(filepath.Dir(path), pattern))
			for _, m := range matches {
				data, _ := os.ReadFile(m) // an unreadable file is simply not a candidate
				contents = append(contents, data)
			}
		}
	}
	for _, ca := range contents {
		all, err := pki.ParsePEM(ca)
		if err != nil || !slices.ContainsFunc(all, func(x *x509.Certificate) bool { return c.CheckSignatureFrom(x) == nil }) {
			continue
		}
		for _, key := range contents {
			if s, err := certs.NewSigner(ca, key); err == nil && c.CheckSignatureFrom(s.Certificate) == nil {
				return s, true
			}
		}
	}
	return certs.Signer{}, false
}
