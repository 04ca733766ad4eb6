package access

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestValidate(t *testing.T) {
	for want, endpoints := range map[string][]Endpoint{
		"": {{Address: DefaultAddress}, {Address: "[::1]:80"}, {Address: "localhost:80"}, {Address: "unix:s"},
			{Address: ":443", CertFile: "c", KeyFile: "k", AllowHosts: []string{"console.test"}}},
		"requires TLS":         {{Address: ":80"}, {Address: "0.0.0.0:80"}, {Address: "[::]:80"}, {Address: "console.test:80"}},
		"invalid --listen":     {{}, {Address: "8080"}, {Address: "unix:"}, {Address: "unix:@s"}, {Address: "localhost:70000"}},
		"invalid --allow-host": {{AllowHosts: []string{"*"}}, {AllowHosts: []string{""}}, {AllowHosts: []string{"console.test:443"}}},
		"used together":        {{Address: DefaultAddress, CertFile: "c"}},
		"has no host name":     {{Address: ":443", CertFile: "c", KeyFile: "k"}},
	} {
		for _, e := range endpoints {
			if err := e.Validate(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: got error %v, want %q", e, err, want)
			}
		}
	}
}

func TestUnixSocket(t *testing.T) {
	t.Chdir(t.TempDir())
	e := Endpoint{Address: "unix:socket"}
	first, err := listenUnix(t.Context(), "socket")
	check(t, err)
	info, err := os.Stat("socket")
	check(t, err)
	if mode := info.Mode().Perm(); mode != 0o600 {
		t.Errorf("the socket has mode %o, want 600", mode)
	}
	if _, err := e.Listen(t.Context()); err == nil {
		t.Error("a socket in use was replaced")
	}
	first.(*net.UnixListener).SetUnlinkOnClose(false) // as after a crash
	check(t, first.Close())
	second, err := e.Listen(t.Context())
	check(t, err)
	check(t, second.Close())
	check(t, os.WriteFile("socket", nil, 0o600))
	if _, err := e.Listen(t.Context()); err == nil {
		t.Error("a regular file was replaced")
	}
}

func TestTLS(t *testing.T) {
	t.Chdir(t.TempDir())
	now := time.Now()
	ca, err := pki.NewAuthority("test", now)
	check(t, err)
	pair, err := ca.Issue(pki.Request{Use: pki.Server, CommonName: "console", Hosts: []string{"localhost"}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour)})
	check(t, err)
	check(t, pair.Write("crt", "key"))
	l, err := Endpoint{Address: DefaultAddress, CertFile: "crt", KeyFile: "key", AllowHosts: []string{"localhost"}}.Listen(t.Context())
	check(t, err)
	g := newGuarded(t)
	server := &http.Server{Handler: g.Protect(http.NotFoundHandler())}
	defer server.Close()
	go func() { _ = server.Serve(l) }()

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.Certificate())
	link, _ := g.NewLink(false)
	r, err := http.NewRequest("POST", l.URL.String()+link, nil)
	check(t, err)
	r.Header.Set("Origin", l.URL.String())
	response, err := (&http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}).RoundTrip(r)
	check(t, err)
	if cookies := response.Cookies(); len(cookies) != 1 || !cookies[0].Secure {
		t.Errorf("got %s with cookies %v, want one Secure cookie", response.Status, cookies)
	}
}

func TestConnectionLimit(t *testing.T) {
	l, err := Endpoint{Address: DefaultAddress}.Listen(t.Context())
	check(t, err)
	defer l.Close()
	connect := func() (net.Conn, error) {
		client, err := net.Dial("tcp", l.Addr().String())
		check(t, err)
		defer client.Close()
		return l.Accept()
	}
	for range maxConnections {
		c, err := connect()
		check(t, err)
		t.Cleanup(func() { _ = c.Close() })
	}
	waiting, err := net.Dial("tcp", l.Addr().String())
	check(t, err)
	defer waiting.Close()
	time.AfterFunc(100*time.Millisecond, func() { _ = l.Close() })
	if _, err := l.Accept(); err == nil {
		t.Errorf("accepted more than %d connections", maxConnections)
	}
}
