package discover

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/config"
)

// tlsSearch looks for the TLS files with which Salvor can connect to etcd: the CA that signed the
// members' server certificates, and a client certificate and key that the members trust. Everything
// is verified offline, and no key material leaves this type.
type tlsSearch struct {
	host string
	now  time.Time
	// root is prefixed to the paths of members that were found in unit files.
	root      string
	questions []i18n.Text
	warnings  []i18n.Text
}

// serverTLS is one member's TLS configuration.
type serverTLS struct {
	member, cert, key, ca string
	demands               bool
	leaf                  []*x509.Certificate
	trust                 []*x509.Certificate
}

// candidate is a client certificate with its key.
type candidate struct {
	cert, key string
	expired   bool
	rank      int
}

func (s *tlsSearch) find(members []*member) cluster.TLS {
	var all []serverTLS
	dirs := map[string]bool{}
	for _, m := range members {
		if !slices.ContainsFunc(m.client, config.UsesTLS) {
			continue
		}
		s.root = m.root
		v := serverTLS{member: m.name, cert: m.path("cert-file"), key: m.path("key-file"), ca: m.path("trusted-ca-file")}
		v.demands = v.ca != "" || truthy(m.set["client-cert-auth"])
		v.leaf, v.trust = certificatesIn(s.root, v.cert), certificatesIn(s.root, v.ca)
		all = append(all, v)
		for _, f := range []string{"cert-file", "client-cert-file", "trusted-ca-file", "peer-cert-file"} {
			if p := m.path(f); p != "" {
				dirs[filepath.Dir(p)] = true
			}
		}
	}
	if len(all) == 0 {
		return cluster.TLS{}
	}
	for _, d := range []string{"/etc/ssl/etcd/ssl", "/etc/etcd/pki", "/etc/etcd/ssl", "/etc/etcd", "/etc/kubernetes/pki/etcd", "/etc/kubernetes/pki", "/etc/kubernetes/ssl/etcd", "/etc/kubernetes/ssl"} {
		dirs[d] = true
	}
	files := s.list(slices.Sorted(maps.Keys(dirs)))
	found := cluster.TLS{CA: s.authority(all, files)}
	if best := s.certificate(all, files); best.cert != "" {
		found.Cert, found.Key = best.cert, best.key
	}
	return found
}

// authority returns the first CA file that verifies every member's server certificate.
func (s *tlsSearch) authority(all []serverTLS, files []string) string {
	var tries []string
	for _, v := range all {
		if v.ca != "" {
			tries = append(tries, v.ca)
		}
	}
	unread := slices.ContainsFunc(all, func(v serverTLS) bool { return len(v.leaf) == 0 })
	for _, f := range append(slices.Clone(tries), files...) {
		cas := certificatesIn(s.root, f)
		if len(cas) == 0 || !cas[0].IsCA {
			continue
		}
		if !slices.ContainsFunc(all, func(v serverTLS) bool {
			return len(v.leaf) > 0 && !signed(v.leaf, cas, x509.ExtKeyUsageServerAuth, s.now).ok
		}) && (!unread || slices.Contains(tries, f)) {
			return f
		}
	}
	v := all[0]
	s.questions = append(s.questions, i18n.Textf(
		"client.ca: which file contains the CA that signed the server certificate of %s (%s)? No matching CA was found.", v.member, orNone(v.cert)))
	return ""
}

// certificate returns the best client certificate that every member accepts.
func (s *tlsSearch) certificate(all []serverTLS, files []string) candidate {
	if !slices.ContainsFunc(all, func(v serverTLS) bool { return v.demands }) {
		return candidate{} // no member requires one
	}
	var good []candidate
	unreadable := map[string]bool{}
	for _, f := range files {
		chain := certificatesIn(s.root, f)
		if len(chain) == 0 || chain[0].IsCA {
			continue
		}
		expired, ok := s.accepted(all, chain)
		if !ok {
			continue
		}
		key, denied := s.keyOf(f, all)
		if key == "" {
			if denied {
				unreadable[f] = true
			}
			continue
		}
		good = append(good, candidate{cert: f, key: key, expired: expired, rank: s.rank(f, all)})
	}
	if len(good) == 0 {
		s.questions = append(s.questions, s.missing(all, unreadable))
		return candidate{}
	}
	slices.SortFunc(good, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.cert, b.cert)) })
	if i := slices.IndexFunc(good, func(c candidate) bool { return !c.expired }); i >= 0 {
		return good[i]
	}
	s.warnings = append(s.warnings, i18n.Textf("the client certificate %s is expired or not yet valid, and no valid one was found", good[0].cert))
	return good[0]
}

func (s *tlsSearch) missing(all []serverTLS, unreadable map[string]bool) i18n.Text {
	v := all[0]
	if len(unreadable) > 0 {
		return i18n.Textf("client.cert and client.key: %s is suitable, but its key is missing or unreadable: run salvor init as root, or set both fields.",
			slices.Sorted(maps.Keys(unreadable))[0])
	}
	return i18n.Textf("client.cert and client.key: %s requires a client certificate from the CA in %s, but none was found "+
		"(it must be signed by that CA, have the extended key usage clientAuth, and have its key next to it).", v.member, orNone(v.ca))
}

// accepted reports whether every member would accept the chain from a client, apart from its dates.
func (s *tlsSearch) accepted(all []serverTLS, chain []*x509.Certificate) (expired, ok bool) {
	for _, v := range all {
		if len(v.trust) == 0 {
			if v.demands {
				return false, false
			}
			continue
		}
		r := signed(chain, v.trust, x509.ExtKeyUsageClientAuth, s.now)
		if !r.ok {
			return false, false
		}
		expired = expired || r.expired
	}
	return expired, true
}

type verdict struct{ ok, expired bool }

// signed verifies a chain. A chain that fails only because of its dates is reported as ok and
// expired, so that an expired certificate can still be found and pointed out.
func signed(chain, trust []*x509.Certificate, use x509.ExtKeyUsage, now time.Time) verdict {
	roots, between := x509.NewCertPool(), x509.NewCertPool()
	for _, c := range trust {
		roots.AddCert(c)
	}
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	o := x509.VerifyOptions{Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{use}, CurrentTime: now}
	if _, err := chain[0].Verify(o); err == nil {
		return verdict{ok: true}
	}
	fits := pki.SignedBy(chain, trust) && pki.AllowsUsage(chain[0], use)
	return verdict{ok: fits, expired: fits}
}

// keyOf finds a certificate's private key, using the flags and common file names, and checks that
// they match.
func (s *tlsSearch) keyOf(cert string, all []serverTLS) (key string, denied bool) {
	stem := strings.TrimSuffix(cert, filepath.Ext(cert))
	tries := []string{stem + "-key.pem", stem + ".key", stem + "-key" + filepath.Ext(cert), stem + ".key.pem", strings.Replace(cert, "cert", "key", 1), cert}
	for _, v := range all {
		if v.cert == cert {
			tries = append([]string{v.key}, tries...)
		}
	}
	c, err := os.ReadFile(s.at(cert))
	if err != nil {
		return "", true
	}
	denied = true
	for _, k := range tries {
		b, err := os.ReadFile(s.at(k))
		if err != nil {
			continue
		}
		if _, err := tls.X509KeyPair(c, b); err == nil {
			return k, false
		}
	}
	return "", denied
}

// rank orders certificates, lowest first. Admin and client certificates come before the members'
// own. Among equals, one with this host's name comes first.
func (s *tlsSearch) rank(file string, all []serverTLS) int {
	base := strings.ToLower(filepath.Base(file))
	rank := 6
	switch {
	case strings.HasPrefix(base, "admin"), strings.Contains(base, "healthcheck-client"), strings.Contains(base, "etcdctl"),
		strings.HasPrefix(base, "client"), strings.Contains(base, "root"):
		rank = 0
	case strings.Contains(base, "client"):
		rank = 2
	case slices.ContainsFunc(all, func(v serverTLS) bool { return v.cert == file }):
		rank = 4
	}
	short, _, _ := strings.Cut(strings.ToLower(s.host), ".")
	if !strings.Contains(base, short) {
		rank++
	}
	return rank
}

// list returns the certificate files in the directories.
func (s *tlsSearch) list(dirs []string) []string {
	var out []string
	for _, d := range dirs {
		entries, err := os.ReadDir(s.at(d))
		if err != nil {
			if os.IsPermission(err) {
				s.warnings = append(s.warnings, i18n.Textf("%s is not readable by this user, so it was not searched for certificates", d))
			}
			continue
		}
		for _, e := range entries {
			switch filepath.Ext(e.Name()) {
			case ".pem", ".crt", ".cert", ".cer":
				out = append(out, filepath.Join(d, e.Name()))
			}
		}
	}
	return out
}

func (s *tlsSearch) at(path string) string { return filepath.Join(s.root, path) }

// certificatesIn returns the valid certificates in a PEM file, or nil if it is not one.
func certificatesIn(root, path string) (out []*x509.Certificate) {
	path = filepath.Join(root, path)
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > 1<<20 {
		return nil
	}
	b, _ := os.ReadFile(path)
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); block.Type == "CERTIFICATE" && err == nil {
			out = append(out, c)
		}
	}
	return out
}

// truthy reports whether a boolean flag is set to anything but false.
func truthy(s string) bool {
	on, err := strconv.ParseBool(s)
	return s != "" && (on || err != nil)
}

func orNone(path string) i18n.Text {
	if path == "" {
		return i18n.Textf("not set")
	}
	return i18n.Verbatim(path)
}
