package execute

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// A port must serve the certificate that is on disk, and it must be valid.
func TestAwaitCertificates(t *testing.T) {
	x := newExpired(t)
	m := testHost{t, Env{Config: x.cfg, Host: "h"}}
	var loaded atomic.Pointer[tls.Config]
	load := func() {
		pair, err := tls.LoadX509KeyPair(x.at("pki/server.crt"), x.at("pki/server.key"))
		m.must(err)
		loaded.Store(&tls.Config{Certificates: []tls.Certificate{pair}})
	}
	load()
	s := m.serve(http.NotFoundHandler(), func(s *httptest.Server) {
		s.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return loaded.Load(), nil }}
		s.StartTLS()
	})
	p := x.cfg.Members[0].Run.Process
	p.Command = append(p.Command, "--listen-client-urls="+s.URL)
	a, expiredServer, expiredKey := action.AwaitCertificates{}, x.read("pki/server.crt"), x.read("pki/server.key")
	m.is(a, action.No)
	m.waitsFor(a, "serves an expired or not yet valid certificate at "+s.URL)
	m.counts(x.do, "1/2 files, 2/2 files")
	m.is(a, action.No)
	load()
	if shown := m.do(a).(ServedCertificates); len(shown.Ports) != 1 || shown.Ports[0].URL != s.URL {
		t.Errorf("got %+v, want only the test server's port", shown)
	}
	m.is(a, action.Yes)

	m.must(os.WriteFile(x.at("pki/server.crt"), []byte(expiredServer), 0o600))
	m.must(os.WriteFile(x.at("pki/server.key"), []byte(expiredKey), 0o600))
	m.must(os.Chtimes(x.at("pki/server.crt"), time.Time{}, time.Now().Add(-time.Hour))) // components get some time to load it
	m.is(a, action.No)
	m.waitsFor(a, "still using an old certificate: etcd")
}

// The mode of the certificate does not matter.
func TestRecreatedKeyIsPrivate(t *testing.T) {
	x := newExpired(t)
	if f, err := withOwnerOfExisting(certs.File{Path: x.at("pki/lost.key")}, x.at("pki/server.crt")); err != nil || f.Mode != 0o600 || f.UID != os.Getuid() {
		t.Errorf("got %+v, %v; want mode 0600 and the current user", f, err)
	}
}

func TestCertificatesAreIssuedOnce(t *testing.T) {
	x := newExpired(t)
	m, a := testHost{T: t}, action.IssueCertificates{Files: x.do.Files, To: x.at("issued")}
	m.counts(a, "1/2 files, 2/2 files")
	first, err := os.ReadFile(issueCertificates{a}.path(a.Files[0]))
	m.must(err)
	m.must(os.Remove(issueCertificates{a}.path(a.Files[1]))) // as if killed before writing this one
	m.is(a, action.No)
	m.counts(a, "2/2 files")
	m.is(a, action.Yes)
	wantContent(t, issueCertificates{a}.path(a.Files[0]), string(first))
}

func TestUndoOfUnstartedRenewal(t *testing.T) {
	x := newExpired(t)
	m, a, before := testHost{T: t}, action.ReturnCertificates{StagingDir: x.do.StagingDir, Aside: x.do.Aside}, x.read("pki/server.crt")
	m.is(a, action.Yes)
	m.same("result", m.do(a), note{"no new certificate was generated"})
	wantContent(t, x.at("pki/server.crt"), before)
}
