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

type serverTLS struct {
	member, cert, key, ca string
	requiresClientCert    bool
	chain                 []*x509.Certificate
	trustedCAs            []*x509.Certificate
}

type candidate struct {
	cert, key string
	expired   bool
	rank      int
}

// find returns the TLS files for the members that use TLS. It records a question for each that is missing.
func (s *tlsSearch) find(members []*member) cluster.TLS {
	var servers []serverTLS
	dirs := map[string]bool{}
	for _, m := range members {
		if !slices.ContainsFunc(m.clientURLs, config.UsesTLS) {
			continue
		}
		s.root = m.root
		v := serverTLS{member: m.name, cert: m.path("cert-file"), key: m.path("key-file"), ca: m.path("trusted-ca-file")}
		v.requiresClientCert = v.ca != "" || truthy(m.settings["client-cert-auth"])
		v.chain, v.trustedCAs = certificatesIn(s.root, v.cert), certificatesIn(s.root, v.ca)
		servers = append(servers, v)
		for _, f := range []string{"cert-file", "client-cert-file", "trusted-ca-file", "peer-cert-file"} {
			if p := m.path(f); p != "" {
				dirs[filepath.Dir(p)] = true
			}
		}
	}
	if len(servers) == 0 {
		return cluster.TLS{}
	}
	for _, d := range []string{"/etc/ssl/etcd/ssl", "/etc/etcd/pki", "/etc/etcd/ssl", "/etc/etcd", "/etc/kubernetes/pki/etcd", "/etc/kubernetes/pki", "/etc/kubernetes/ssl/etcd", "/etc/kubernetes/ssl"} {
		dirs[d] = true
	}
	files := s.listCertFiles(slices.Sorted(maps.Keys(dirs)))
	found := cluster.TLS{CA: s.findCA(servers, files)}
	found.Cert, found.Key = s.findClientCert(servers, files)
	return found
}

// findCA returns the first CA file that verifies every member's server certificate.
func (s *tlsSearch) findCA(servers []serverTLS, files []string) string {
	var configured []string
	for _, v := range servers {
		if v.ca != "" {
			configured = append(configured, v.ca)
		}
	}
	someUnreadable := slices.ContainsFunc(servers, func(v serverTLS) bool { return len(v.chain) == 0 })
	for _, f := range append(slices.Clone(configured), files...) {
		cas := certificatesIn(s.root, f)
		if len(cas) == 0 || !cas[0].IsCA {
			continue
		}
		rejectsOne := slices.ContainsFunc(servers, func(v serverTLS) bool {
			return len(v.chain) > 0 && !verifyChain(v.chain, cas, x509.ExtKeyUsageServerAuth, s.now).ok
		})
		// If a server certificate cannot be verified, accept only a CA that a member's flags name.
		if !rejectsOne && (!someUnreadable || slices.Contains(configured, f)) {
			return f
		}
	}
	v := servers[0]
	s.questions = append(s.questions, i18n.Textf(
		"client.ca: which file contains the CA that signed the server certificate of %s (%s)? No matching CA was found.", v.member, orNone(v.cert)))
	return ""
}

// findClientCert returns the files of the best client certificate that every member accepts, or "".
func (s *tlsSearch) findClientCert(servers []serverTLS, files []string) (cert, key string) {
	if !slices.ContainsFunc(servers, func(v serverTLS) bool { return v.requiresClientCert }) {
		return "", "" // no member requires one
	}
	var good []candidate
	unreadable := map[string]bool{}
	for _, f := range files {
		chain := certificatesIn(s.root, f)
		if len(chain) == 0 || chain[0].IsCA {
			continue
		}
		expired, ok := s.checkAccepted(servers, chain)
		if !ok {
			continue
		}
		key := s.keyOf(f, servers)
		if key == "" {
			unreadable[f] = true
			continue
		}
		good = append(good, candidate{cert: f, key: key, expired: expired, rank: s.rank(f, servers)})
	}
	if len(good) == 0 {
		s.questions = append(s.questions, s.noClientCertQuestion(servers, unreadable))
		return "", ""
	}
	slices.SortFunc(good, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.cert, b.cert)) })
	if i := slices.IndexFunc(good, func(c candidate) bool { return !c.expired }); i >= 0 {
		return good[i].cert, good[i].key
	}
	s.warnings = append(s.warnings, i18n.Textf("the client certificate %s is expired or not yet valid, and no valid one was found", good[0].cert))
	return good[0].cert, good[0].key
}

func (s *tlsSearch) noClientCertQuestion(servers []serverTLS, unreadable map[string]bool) i18n.Text {
	v := servers[0]
	if len(unreadable) > 0 {
		return i18n.Textf("client.cert and client.key: %s is suitable, but its key is missing or unreadable: run salvor setup init as root, or set both fields.",
			slices.Sorted(maps.Keys(unreadable))[0])
	}
	return i18n.Textf("client.cert and client.key: %s requires a client certificate from the CA in %s, but none was found "+
		"(it must be signed by that CA, have the extended key usage clientAuth, and have its key next to it).", v.member, orNone(v.ca))
}

// checkAccepted reports whether every member would accept the chain from a client, apart from its dates.
func (s *tlsSearch) checkAccepted(servers []serverTLS, chain []*x509.Certificate) (expired, ok bool) {
	for _, v := range servers {
		if len(v.trustedCAs) == 0 {
			if v.requiresClientCert {
				return false, false
			}
			continue
		}
		r := verifyChain(chain, v.trustedCAs, x509.ExtKeyUsageClientAuth, s.now)
		if !r.ok {
			return false, false
		}
		expired = expired || r.expired
	}
	return expired, true
}

type verdict struct{ ok, expired bool }

// verifyChain verifies a chain. A chain that fails only because of its dates is reported as ok and
// expired, so that an expired certificate can still be found and pointed out.
func verifyChain(chain, trust []*x509.Certificate, use x509.ExtKeyUsage, now time.Time) verdict {
	roots, intermediates := x509.NewCertPool(), x509.NewCertPool()
	for _, c := range trust {
		roots.AddCert(c)
	}
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	o := x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{use}, CurrentTime: now}
	if _, err := chain[0].Verify(o); err == nil {
		return verdict{ok: true}
	}
	fits := pki.SignedBy(chain, trust) && pki.AllowsUsage(chain[0], use)
	return verdict{ok: fits, expired: fits}
}

// keyOf returns the file with the private key that matches a certificate, or "". It tries the members'
// flags and common file names.
func (s *tlsSearch) keyOf(cert string, servers []serverTLS) string {
	stem := strings.TrimSuffix(cert, filepath.Ext(cert))
	tries := []string{stem + "-key.pem", stem + ".key", stem + "-key" + filepath.Ext(cert), stem + ".key.pem", strings.Replace(cert, "cert", "key", 1), cert}
	for _, v := range servers {
		if v.cert == cert {
			tries = append([]string{v.key}, tries...)
		}
	}
	c, err := os.ReadFile(s.underRoot(cert))
	if err != nil {
		return ""
	}
	for _, k := range tries {
		b, err := os.ReadFile(s.underRoot(k))
		if err != nil {
			continue
		}
		if _, err := tls.X509KeyPair(c, b); err == nil {
			return k
		}
	}
	return ""
}

// rank orders certificates, lowest first. Admin and client certificates come before the members'
// own. Among equals, one with this host's name comes first.
func (s *tlsSearch) rank(file string, servers []serverTLS) int {
	base := strings.ToLower(filepath.Base(file))
	rank := 6
	switch {
	case strings.HasPrefix(base, "admin"), strings.Contains(base, "healthcheck-client"), strings.Contains(base, "etcdctl"),
		strings.HasPrefix(base, "client"), strings.Contains(base, "root"):
		rank = 0
	case strings.Contains(base, "client"):
		rank = 2
	case slices.ContainsFunc(servers, func(v serverTLS) bool { return v.cert == file }):
		rank = 4
	}
	short, _, _ := strings.Cut(strings.ToLower(s.host), ".")
	if !strings.Contains(base, short) {
		rank++
	}
	return rank
}

func (s *tlsSearch) listCertFiles(dirs []string) []string {
	var out []string
	for _, d := range dirs {
		entries, err := os.ReadDir(s.underRoot(d))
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

func (s *tlsSearch) underRoot(path string) string { return filepath.Join(s.root, path) }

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
