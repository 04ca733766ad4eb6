package config

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Trailing and doubled slashes are removed from paths, but not from the arguments of a command.
func TestParseCleansPaths(t *testing.T) {
	cfg, err := Parse("salvor.yaml", []byte(`cluster: c
hosts: [{name: a, via: local, stateDir: /srv//salvor/}]
members:
  - {name: m1, host: a, dataDir: /var/lib/etcd/, clientURLs: ['http://127.0.0.1:2379'], peerURLs: ['http://127.0.0.1:2380'],
     run: {process: {command: [/opt//etcd, --data-dir=/var/lib/etcd/, /x//y]}}}
snapshots: [{host: a, path: /backups/}]
`))
	if err != nil {
		t.Fatal(err)
	}
	got := []string{cfg.Hosts[0].StateDir, cfg.Members[0].DataDir, cfg.Snapshots[0].Path}
	got = append(got, cfg.Members[0].Run.Process.Command...)
	if d := cmp.Diff([]string{"/srv/salvor", "/var/lib/etcd", "/backups", "/opt/etcd", "--data-dir=/var/lib/etcd/", "/x//y"}, got); d != "" {
		t.Error(d)
	}
}
