package local

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestMetrics(t *testing.T) {
	m, err := parseMetrics(strings.NewReader(`# HELP etcd_server_has_leader x
etcd_server_has_leader 1
etcd_server_leader_changes_seen_total 7
etcd_server_slow_apply_total 3
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.001"} 50
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.512"} 98
etcd_disk_wal_fsync_duration_seconds_bucket{le="8.192"} 100
etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} 100
etcd_disk_backend_commit_duration_seconds_bucket{le="0.001"} 10
etcd_disk_backend_commit_duration_seconds_bucket{le="+Inf"} 10
etcd_network_peer_round_trip_time_seconds_bucket{To="a",le="0.1"} 1
etcd_network_peer_round_trip_time_seconds_bucket{To="a",le="+Inf"} 4
`))
	if err != nil {
		t.Fatal(err)
	}
	if m.FsyncP99 != 8.192 || m.CommitP99 != 0.001 || m.PeerRTTP99 != 0.2 || m.LeaderChanges != 7 || m.SlowApplies != 3 || !m.HasLeader {
		t.Errorf("read %+v", m)
	}
	if _, err := parseMetrics(strings.NewReader("go_goroutines 5\n")); err == nil {
		t.Error("metrics from another program were accepted as etcd's")
	}
}

func TestMetricsSkipMalformedLines(t *testing.T) {
	m, err := parseMetrics(strings.NewReader(`# TYPE etcd_server_has_leader nonsense
<html>
grpc_server_handled_total{code="OK 3
etcd_server_slow_apply_total many
etcd_server_leader_changes_seen_total{ 4
etcd_disk_wal_fsync_duration_seconds_bucket{le="soon"} 7
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.5"} 7
etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} 7
etcd_server_quota_backend_bytes 2.147483648e+09 1700000000000
etcd_disk_defrag_inflight 1` + "\r\netcd_server_has_leader 1"))
	if want := (cluster.EtcdMetrics{HasLeader: true, Defragmenting: true, Quota: 2 << 30, FsyncP99: 0.5}); err != nil || m != want {
		t.Errorf("got %+v, %v; want %+v", m, err, want)
	}
}

func TestMetricsIgnoreOtherLinesCheaply(t *testing.T) {
	const lines = 20000
	page := strings.Repeat(`grpc_server_handled_total{grpc_code="OK"} 1`+"\n", lines) + "etcd_server_has_leader 1\n"
	allocations := testing.AllocsPerRun(1, func() {
		if _, err := parseMetrics(strings.NewReader(page)); err != nil {
			t.Error(err)
		}
	})
	if allocations > 2*lines {
		t.Errorf("%.0f allocations for %d lines, want at most two for each", allocations, lines)
	}
}

func FuzzParseMetrics(f *testing.F) {
	for _, rest := range []string{` 1`, `{le="1"} 1 2`, `{} 1`, `{"name"} 1`, `{"a"="b","c"} 1`, `{le="1",le="2"} NaN`, "{a=\"\xff\"} 1"} {
		f.Add(rest)
	}
	f.Fuzz(func(t *testing.T, rest string) {
		if _, err := parseMetrics(strings.NewReader("etcd_server_has_leader 1\netcd_disk_wal_fsync_duration_seconds_bucket" + rest)); err != nil && len(rest) < 1<<19 {
			t.Errorf("one bad line made the page unreadable: %v", err)
		}
	})
}
