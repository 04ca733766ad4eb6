package local

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// metricsTimeout limits the time to read one member's metrics.
const metricsTimeout = 2 * time.Second

// metrics reads the member's metrics from its client URL. They show how fast its disk is without
// putting load on it.
func metrics(ctx context.Context, m cluster.Member, files cluster.TLS) (cluster.EtcdMetrics, error) {
	if len(m.ClientURLs) == 0 {
		return cluster.EtcdMetrics{}, i18n.Errorf("the member has no client URL")
	}
	ctx, cancel := context.WithTimeout(ctx, metricsTimeout)
	defer cancel()
	transport, err := transportWith(files)
	if err != nil {
		return cluster.EtcdMetrics{}, err
	}
	defer transport.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(m.ClientURLs[0], "/")+"/metrics", nil)
	if err != nil {
		return cluster.EtcdMetrics{}, err
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		return cluster.EtcdMetrics{}, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return cluster.EtcdMetrics{}, i18n.Errorf("get metrics: HTTP status %d", res.StatusCode)
	}
	return parseMetrics(io.LimitReader(res.Body, 8<<20))
}

// transportWith returns an HTTP transport that uses Salvor's etcd client certificates.
func transportWith(files cluster.TLS) (*http.Transport, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if files.CA != "" {
		roots, err := readCertPool(files.CA)
		if err != nil {
			return nil, err
		}
		conf.RootCAs = roots
	}
	if files.Cert != "" {
		pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		if err != nil {
			return nil, i18n.Errorf("read client certificate %s: %w", files.Cert, err)
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	return &http.Transport{TLSClientConfig: conf, DisableKeepAlives: true}, nil
}

// histogram maps the bucket bounds of a Prometheus histogram to their counts, summed over all labels.
type histogram map[float64]float64

// p99 returns the upper bound of the bucket that holds the 99th percentile, or 0 if it is empty.
func (h histogram) p99() float64 {
	total := h[math.Inf(1)]
	best := math.Inf(1)
	for le, n := range h {
		if n >= 0.99*total && le < best {
			best = le
		}
	}
	if total == 0 {
		return 0
	}
	if math.IsInf(best, 1) {
		best = 0
		for le := range h {
			if !math.IsInf(le, 1) {
				best = max(best, 2*le) // beyond the last bucket
			}
		}
	}
	return best
}

// parseMetrics parses the Prometheus text format 0.0.4, as far as etcd's metrics require.
func parseMetrics(r io.Reader) (cluster.EtcdMetrics, error) {
	hists := map[string]histogram{"etcd_disk_wal_fsync_duration_seconds_bucket": {}, "etcd_disk_backend_commit_duration_seconds_bucket": {},
		"etcd_network_peer_round_trip_time_seconds_bucket": {}}
	var m cluster.EtcdMetrics
	seen := false
	in := bufio.NewScanner(r)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		line := in.Text()
		if !strings.HasPrefix(line, "etcd_") {
			continue
		}
		at := strings.LastIndexByte(line, ' ')
		if at < 0 {
			continue
		}
		value, err := strconv.ParseFloat(line[at+1:], 64)
		if err != nil {
			continue
		}
		name, labels, _ := strings.Cut(line[:at], "{")
		switch name {
		case "etcd_server_leader_changes_seen_total":
			m.LeaderChanges = int64(value)
		case "etcd_server_has_leader":
			m.HasLeader, seen = value == 1, true
		case "etcd_disk_defrag_inflight":
			m.Defragmenting = value == 1
		case "etcd_server_quota_backend_bytes":
			m.Quota = int64(value)
		case "etcd_server_slow_apply_total":
			m.SlowApplies = int64(value)
		default:
			if h, ok := hists[name]; ok {
				if le, ok := bound(labels); ok {
					h[le] += value
				}
			}
		}
	}
	if err := in.Err(); err != nil {
		return m, i18n.Errorf("read metrics: %w", err)
	}
	if !seen {
		return m, i18n.Errorf("read metrics: the response contains no etcd metrics")
	}
	m.FsyncP99 = hists["etcd_disk_wal_fsync_duration_seconds_bucket"].p99()
	m.CommitP99 = hists["etcd_disk_backend_commit_duration_seconds_bucket"].p99()
	m.PeerRTTP99 = hists["etcd_network_peer_round_trip_time_seconds_bucket"].p99()
	return m, nil
}

func bound(labels string) (float64, bool) {
	_, rest, ok := strings.Cut(labels, `le="`)
	if !ok {
		return 0, false
	}
	text, _, _ := strings.Cut(rest, `"`)
	le, err := strconv.ParseFloat(text, 64)
	return le, err == nil
}
