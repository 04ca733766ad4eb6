package local

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
)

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
	conf, err := etcd.TLSConfig(files)
	if err != nil {
		return nil, err
	}
	return &http.Transport{TLSClientConfig: cmp.Or(conf, &tls.Config{MinVersion: tls.VersionTLS12}), DisableKeepAlives: true}, nil
}

// series holds the samples of one metric.
type series model.Vector

// value returns the last sample, or 0 if there is none.
func (s series) value() float64 {
	if len(s) == 0 {
		return 0
	}
	return float64(s[len(s)-1].Value)
}

// p99 returns the upper bound of the histogram bucket that holds the 99th percentile over all labels.
// It returns twice the highest bound if the percentile is beyond it, and 0 for an empty histogram.
func (s series) p99() float64 {
	counts := map[float64]float64{}
	for _, sample := range s {
		if bound, err := strconv.ParseFloat(string(sample.Metric[model.BucketLabel]), 64); err == nil {
			counts[bound] += float64(sample.Value)
		}
	}
	total, highest := counts[math.Inf(1)], 0.0
	delete(counts, math.Inf(1))
	if total == 0 {
		return 0
	}
	for _, bound := range slices.Sorted(maps.Keys(counts)) {
		if counts[bound] >= 0.99*total {
			return bound
		}
		highest = bound
	}
	return 2 * highest
}

// parseMetrics extracts the metrics that a diagnosis uses from a page in the Prometheus text format.
func parseMetrics(r io.Reader) (cluster.EtcdMetrics, error) {
	var hasLeader, leaderChanges, defragmenting, quota, slowApplies, fsync, commit, peerRTT series
	err := readSeries(r, map[string]*series{
		"etcd_server_has_leader":                           &hasLeader,
		"etcd_server_leader_changes_seen_total":            &leaderChanges,
		"etcd_disk_defrag_inflight":                        &defragmenting,
		"etcd_server_quota_backend_bytes":                  &quota,
		"etcd_server_slow_apply_total":                     &slowApplies,
		"etcd_disk_wal_fsync_duration_seconds_bucket":      &fsync,
		"etcd_disk_backend_commit_duration_seconds_bucket": &commit,
		"etcd_network_peer_round_trip_time_seconds_bucket": &peerRTT,
	})
	if err != nil {
		return cluster.EtcdMetrics{}, i18n.Errorf("read metrics: %w", err)
	}
	if len(hasLeader) == 0 {
		return cluster.EtcdMetrics{}, i18n.Errorf("read metrics: the response contains no etcd metrics")
	}
	return cluster.EtcdMetrics{
		HasLeader: hasLeader.value() == 1, LeaderChanges: int64(leaderChanges.value()), Defragmenting: defragmenting.value() == 1,
		Quota: int64(quota.value()), SlowApplies: int64(slowApplies.value()),
		FsyncP99: fsync.p99(), CommitP99: commit.p99(), PeerRTTP99: peerRTT.p99(),
	}, nil
}

// readSeries collects the samples of the wanted metrics. It parses only their lines, and each on its
// own, because a page has thousands of others and expfmt gives up at the first malformed one.
func readSeries(r io.Reader, wanted map[string]*series) error {
	parser := expfmt.NewTextParser(model.LegacyValidation)
	in := bufio.NewScanner(r)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		name := in.Bytes()[:max(0, bytes.IndexAny(in.Bytes(), "{ "))]
		to := wanted[string(name)]
		if to == nil {
			continue
		}
		families, err := parser.TextToMetricFamilies(strings.NewReader(in.Text() + "\n"))
		if err == nil && families[string(name)] != nil {
			samples, _ := expfmt.ExtractSamples(&expfmt.DecodeOptions{}, families[string(name)]) // fails only for an unknown metric type
			*to = append(*to, samples...)
		}
	}
	return in.Err()
}
