package etcd_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// TestFailureReasons checks that connection failures are classified regardless of the libraries'
// wording. Salvor uses the reason to decide whether a member is hung.
func TestFailureReasons(t *testing.T) {
	dir := t.TempDir()
	ca := authority(t, dir, "ca")
	other := authority(t, dir, "other")
	wanted := serve(t, tlsListener(t, ca, true), func(c net.Conn) { _, _ = c.Read(make([]byte, 1)); _ = c.Close() })
	shown := serve(t, tlsListener(t, ca, false), func(c net.Conn) { _, _ = c.Read(make([]byte, 1)); _ = c.Close() })
	unused := fmt.Sprint("127.0.0.1:", ports.Free(t))
	for name, x := range map[string]struct {
		url   string
		files cluster.TLS
		want  cluster.Reason
	}{
		"closed port":               {"http://" + unused, cluster.TLS{}, cluster.ReasonRefused},
		"closed port, with TLS":     {"https://" + unused, cluster.TLS{CA: ca.path}, cluster.ReasonRefused},
		"silence":                   {"http://" + serve(t, listen(t), func(net.Conn) {}), cluster.TLS{}, cluster.ReasonSilent},
		"hangs up":                  {"http://" + serve(t, listen(t), func(c net.Conn) { _ = c.Close() }), cluster.TLS{}, cluster.ReasonRejected},
		"resets":                    {"http://" + serve(t, listen(t), reset), cluster.TLS{}, cluster.ReasonRejected},
		"wants a certificate":       {"https://" + wanted, cluster.TLS{CA: ca.path}, cluster.ReasonRejected},
		"of another authority":      {"https://" + shown, cluster.TLS{CA: other.path}, cluster.ReasonRejected},
		"speaks no TLS":             {"https://" + serve(t, listen(t), func(c net.Conn) { _, _ = c.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n")) }), cluster.TLS{CA: ca.path}, cluster.ReasonRejected},
		"its own files are missing": {"https://" + shown, cluster.TLS{CA: filepath.Join(dir, "none")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			live := etcd.Live(within(t, 2*time.Second), cluster.Member{ClientURLs: []string{x.url}}, x.files)
			if live.OK || live.Reason != x.want || live.Why == "" {
				t.Errorf("reason %q (%s), want %q", live.Reason, live.Why, x.want)
			}
		})
	}
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// serve calls do for every connection to l, and returns l's address.
func serve(t *testing.T, l net.Listener, do func(net.Conn)) string {
	t.Helper()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			t.Cleanup(func() { _ = c.Close() })
			go do(c)
		}
	}()
	return l.Addr().String()
}

func reset(c net.Conn) {
	_, _ = c.Read(make([]byte, 1))
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = c.Close()
}

// issuer is a CA and the path of its certificate file.
type issuer struct {
	*pki.Authority
	path string
}

func authority(t *testing.T, dir, name string) issuer {
	t.Helper()
	a, err := pki.NewAuthority(name, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, name+".crt")
	if err := os.WriteFile(path, a.Certificate(), 0o600); err != nil {
		t.Fatal(err)
	}
	return issuer{a, path}
}

// tlsListener serves a certificate for 127.0.0.1, and optionally requires a client certificate.
func tlsListener(t *testing.T, ca issuer, wants bool) net.Listener {
	t.Helper()
	pair, err := ca.Issue(pki.Request{CommonName: "etcd", Use: pki.Server, Hosts: []string{"127.0.0.1"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	cert, err := tls.X509KeyPair(pair.Cert, pair.Key)
	if err != nil {
		t.Fatal(err)
	}
	conf := &tls.Config{Certificates: []tls.Certificate{cert}, NextProtos: []string{"h2"}, MinVersion: tls.VersionTLS12, ClientCAs: x509.NewCertPool()}
	conf.ClientCAs.AppendCertsFromPEM(ca.Certificate())
	if wants {
		conf.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return tls.NewListener(listen(t), conf)
}

// The server resets one connection and closes its port, as a member does when it crashes.
func TestLiveRetriesAfterAReset(t *testing.T) {
	t.Parallel()
	address := fmt.Sprint("127.0.0.1:", ports.Free(t))
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		c, err := l.Accept()
		_ = l.Close()
		if tcp, ok := c.(*net.TCPConn); ok && err == nil {
			_, _ = tcp.Read(make([]byte, 1))
			_ = tcp.SetLinger(0)
			_ = tcp.Close()
		}
	}()
	live := etcd.Live(wait.Context(t), cluster.Member{ClientURLs: []string{"http://" + address}}, cluster.TLS{})
	if live.Reason != cluster.ReasonRefused {
		t.Errorf("got %q (%s), want a refused connection", live.Why, live.Reason)
	}
}
