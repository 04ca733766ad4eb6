package local

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// healthTimeout limits the concurrent requests to one member's health endpoints. Without quorum,
// etcd's own read check takes longer than this to fail.
const healthTimeout = 2 * time.Second

// healthGrace is how much longer a member gets once it is known to have no quorum.
const healthGrace = 100 * time.Millisecond

// etcdHealth queries the health endpoints that monitoring and the kubelet use: on the member's metrics
// URLs, which require no client certificate, and on its client URLs. It skips a member that is not
// running. lacksQuorum may block; if it returns true, the checks that need a quorum are not awaited.
func etcdHealth(ctx context.Context, m cluster.Member, p cluster.Known[cluster.ProcessFacts], files cluster.TLS, lacksQuorum func() bool) []cluster.EtcdHealth {
	if !p.OK || !p.Value.Running {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	var urls []string
	for _, u := range slices.Concat(metricsURLs(p.Value), m.ClientURLs) {
		u = strings.TrimSuffix(u, "/")
		if !slices.Contains(urls, u) {
			urls = append(urls, u)
		}
	}
	out := make([]cluster.EtcdHealth, len(urls))
	var wg sync.WaitGroup
	for i, u := range urls {
		wg.Go(func() { out[i] = healthAt(ctx, u, files, lacksQuorum) })
	}
	wg.Wait()
	return out
}

// metricsURLs returns the metrics URLs of a running etcd, from its command line or environment. A
// wildcard address is replaced with 127.0.0.1.
func metricsURLs(p cluster.ProcessFacts) []string {
	env, _ := proc.Process{PID: p.PID}.Environ()
	value := etcdflags.FromCommand(p.Command, env)["listen-metrics-urls"]
	var out []string
	for raw := range strings.SplitSeq(value, ",") {
		u, err := url.Parse(strings.TrimSpace(raw))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" {
			continue
		}
		if ip := net.ParseIP(u.Hostname()); ip != nil && ip.IsUnspecified() {
			u.Host = net.JoinHostPort("127.0.0.1", u.Port())
		}
		out = append(out, u.Scheme+"://"+u.Host)
	}
	return out
}

// healthAt queries the health endpoints at one URL. /livez and /readyz return 404 on older versions
// of etcd, and on client URLs with --enable-v2 (etcd server/etcdserver/api/etcdhttp/health.go,
// HandleHealth and HandleHealthForV2). Those servers would handle /health with a v2 request that goes
// through raft. An observation must not add to the raft log, so they are not asked for /health.
func healthAt(ctx context.Context, base string, files cluster.TLS, lacksQuorum func() bool) cluster.EtcdHealth {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h := cluster.EtcdHealth{URL: base}
	transport, err := transportWith(files)
	if err != nil {
		h.Health, h.Live, h.Ready = cluster.Unknown[cluster.HealthAnswer]("%v", err), cluster.Unknown[cluster.APIHealth]("%v", err), cluster.Unknown[cluster.APIHealth]("%v", err)
		return h
	}
	defer transport.CloseIdleConnections()
	get := func(path string) (int, []byte, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+path, nil)
		if err != nil {
			return 0, nil, err
		}
		res, err := transport.RoundTrip(req)
		if err != nil {
			return 0, nil, err
		}
		defer res.Body.Close()
		b, err := io.ReadAll(io.LimitReader(res.Body, 64<<10))
		return res.StatusCode, b, err
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		h.Live = probe.Value(ctx, func() (cluster.APIHealth, error) { return parseHealthChecks(get("/livez?verbose")) })
		if !h.Live.OK {
			h.Health = cluster.Unknown[cluster.HealthAnswer]("skipped because /livez is not served: %s", h.Live.Explain())
			return
		}
		h.Health = probe.Value(ctx, func() (cluster.HealthAnswer, error) { return parseHealthAnswer(get("/health")) })
	})
	wg.Go(func() {
		h.Ready = probe.Value(ctx, func() (cluster.APIHealth, error) { return parseHealthChecks(get("/readyz?verbose")) })
	})
	withoutQuorumCheck := cluster.Known[cluster.APIHealth]{}
	wg.Go(func() {
		withoutQuorumCheck = probe.Value(ctx, func() (cluster.APIHealth, error) {
			return parseHealthChecks(get("/readyz?verbose&exclude=" + quorumCheck))
		})
		if withoutQuorumCheck.OK && lacksQuorum() {
			time.AfterFunc(healthGrace, cancel)
		}
	})
	wg.Wait()
	if !h.Ready.OK && withoutQuorumCheck.OK { // only the quorum check did not answer
		h.Ready = withoutQuorumCheck
		h.Ready.Value.OK, h.Ready.Value.Failed = false, append(h.Ready.Value.Failed, quorumCheck+noAnswer)
	}
	return h
}

// quorumCheck is the /readyz check that needs quorum. Without quorum it takes seven seconds to fail
// and delays the whole response, so the other checks are also requested without it.
const quorumCheck = "linearizable_read"

// noAnswer is appended to the name of a check that did not finish in time.
const noAnswer = " (no answer)"

// parseHealthAnswer parses a response such as {"health":"false","reason":"ALARM NOSPACE"}. Before etcd
// 3.5, it has no reason.
func parseHealthAnswer(status int, body []byte, err error) (cluster.HealthAnswer, error) {
	if err != nil {
		return cluster.HealthAnswer{}, err
	}
	var answer struct {
		Health, Reason string
	}
	if err := json.Unmarshal(body, &answer); err != nil || answer.Health == "" {
		return cluster.HealthAnswer{}, i18n.Errorf("unexpected health response with HTTP status %d", status)
	}
	return cluster.HealthAnswer{OK: status == http.StatusOK && answer.Health == "true", Status: status, Reason: answer.Reason}, nil
}

// parseHealthChecks parses lines such as "[-]linearizable_read failed: …" and
// "[+]data_corruption ok".
func parseHealthChecks(status int, body []byte, err error) (cluster.APIHealth, error) {
	if err != nil {
		return cluster.APIHealth{}, err
	}
	if status != http.StatusOK && status != http.StatusServiceUnavailable {
		return cluster.APIHealth{}, i18n.Errorf("unexpected health response with HTTP status %d", status)
	}
	h := cluster.APIHealth{Status: status}
	for line := range strings.Lines(string(body)) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "[+]") {
			h.Passed++
		} else if name, failed := strings.CutPrefix(line, "[-]"); failed {
			name, _, _ = strings.Cut(name, " ")
			h.Failed = append(h.Failed, name)
		}
	}
	h.OK = status == http.StatusOK && len(h.Failed) == 0
	return h, nil
}
