package execute

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// relay starts a round-robin load balancer with TLS passthrough, and returns its URL.
func (m testHost) relay(urls ...string) string {
	l := m.listens()
	go func() {
		for turn := 0; ; turn++ {
			in, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer in.Close()
				out, err := net.Dial("tcp", strings.TrimPrefix(urls[turn%len(urls)], "https://"))
				if err != nil {
					return
				}
				go func() { _, _ = io.Copy(out, in); _ = out.Close() }()
				_, _ = io.Copy(in, out)
			}()
		}
	}()
	return "https://" + l.Addr().String()
}

// serve runs a server until the test ends. With TLS, its certificate is from a different CA.
func (m testHost) serve(h http.Handler, start func(*httptest.Server)) *httptest.Server {
	s := httptest.NewUnstartedServer(h)
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // aborted handshakes
	start(s)
	m.Cleanup(s.Close)
	return s
}

func answering(status int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
}

func (r realAPI) testAwaitBalancer() {
	api := r.server.URL
	target, err := url.Parse(api)
	r.must(err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	// Behind another certificate, the same API looks like a second server, or a balancer that
	// terminates TLS.
	second, plain := r.serve(proxy, (*httptest.Server).StartTLS).URL, r.serve(proxy, (*httptest.Server).Start).URL
	empty, dead := r.serve(answering(http.StatusServiceUnavailable), (*httptest.Server).StartTLS).URL, "https://"+r.closedPort()
	const untold = "the load balancer terminates TLS, so the API servers behind it cannot be identified"
	for name, x := range map[string]struct {
		a    action.AwaitBalancer
		want action.BalancerStatus
	}{
		"round robin":        {action.AwaitBalancer{URL: r.relay(api, second), APIServers: []string{api, second}}, action.BalancerStatus{Seen: 2, Of: 2}},
		"one of them rarely": {action.AwaitBalancer{URL: r.relay(api, api, api, second), APIServers: []string{api, second}}, action.BalancerStatus{Seen: 2, Of: 2}},
		"one is down":        {action.AwaitBalancer{URL: r.relay(api), APIServers: []string{api, dead}}, action.BalancerStatus{Seen: 1, Of: 1}},
		"always the same":    {action.AwaitBalancer{URL: r.relay(api), APIServers: []string{api, second}}, action.BalancerStatus{Seen: 1, Of: 2, Note: "the load balancer responds, but always routes this host to the same API servers"}},
		"it terminates TLS":  {action.AwaitBalancer{URL: second, APIServers: []string{api}}, action.BalancerStatus{Of: 1, EndsTLS: true, Note: untold}},
		"it has no TLS":      {action.AwaitBalancer{URL: plain, APIServers: []string{api}}, action.BalancerStatus{Of: 1, EndsTLS: true, Note: untold}},
	} {
		got, err := r.env.checkBalancer(r.Context(), x.a, -time.Second)
		r.must(err)
		r.same(name, got, x.want)
	}
	r.same("the step", r.do(action.AwaitBalancer{URL: r.relay(api), APIServers: []string{api}}), action.BalancerStatus{Seen: 1, Of: 1})
	r.waitsFor(action.AwaitBalancer{URL: dead, APIServers: []string{api}}, "connection refused")
	if got, err := r.env.checkBalancer(r.Context(), action.AwaitBalancer{URL: r.relay(dead, api), APIServers: []string{api}}, -time.Second); err == nil {
		r.Errorf("a balancer that reached no API server, but responds later: got %+v, want an error", got)
	}
	for _, a := range []action.AwaitBalancer{{URL: empty, APIServers: []string{api}}, {URL: r.relay(empty), APIServers: []string{empty}}} {
		if got, err := r.env.checkBalancer(r.Context(), a, -time.Second); err == nil || !strings.Contains(err.Error(), "503") {
			r.Errorf("without a ready backend: got %+v, %v; want a 503 error", got, err)
		}
	}
}

// 401 and 403 count as ready, because a client certificate does not get past TLS termination.
func TestReadyStatusCodesThroughBalancer(t *testing.T) {
	m := testHost{T: t}
	for status, want := range map[int]bool{http.StatusOK: true, http.StatusUnauthorized: true, http.StatusForbidden: true, http.StatusBadGateway: false} {
		s := m.serve(answering(status), (*httptest.Server).StartTLS)
		authority := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
		c, err := client.Open(nodetest.Write(t, filepath.Join(t.TempDir(), "conf"), fmt.Sprintf(`current-context: x
contexts: [{name: x, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %s}}]
users: [{name: u, user: {token: none}}]
`, s.URL, authority)), "")
		m.must(err)
		trusted, untrusted := checkReadyVia(t.Context(), c, s.URL), checkReadyAnonymously(t.Context(), s.URL)
		if c.Close(); (trusted == nil) != want || (untrusted == nil) != want {
			t.Errorf("status %d: got %v, and without credentials %v; want ready: %v", status, trusted, untrusted, want)
		}
	}
}
