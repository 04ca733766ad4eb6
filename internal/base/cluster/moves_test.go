package cluster_test

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestMovesReplaceWholeAddresses(t *testing.T) {
	moves, err := cluster.ParseMoves([]string{"10.0.0.1=10.1.0.1", "FD00:0::1=fd01::1", "cp-1=new-1.example"})
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"https://10.0.0.1:2380,10.0.0.1 10.0.0.1.": "https://10.1.0.1:2380,10.1.0.1 10.1.0.1.",
		"[fd00::1]:6443 --node-ip=fd00::1":         "[fd01::1]:6443 --node-ip=fd01::1",
		"cp-1=https://cp-1:2380 root@cp-1":         "cp-1=https://new-1.example:2380 root@new-1.example",
		"10.0.0.11 110.0.0.1 10.0.0.1.5":           "",
		"fd00::12 fd00::1:2 1:fd00::1":             "",
		"--name=cp-1 old-cp-1:80 //cp-1.example":   "",
	} {
		if want == "" {
			want = text
		}
		if got := moves.Replace(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestParseMovesRefuses(t *testing.T) {
	for _, pairs := range []string{"10.0.0.1", "10.0.0.1=", "10.0.0.1=NEW", "10.0.0.1=10.0.0.300", "10.0.0.1=fd00::1", "127.0.0.1=10.0.0.1",
		"10.0.0.1=10.0.0.1", "10.0.0.1=10.0.0.2,10.0.0.2=10.0.0.1", "10.0.0.1=10.0.0.3,10.0.0.2=10.0.0.3", "a=b:80"} {
		if moves, err := cluster.ParseMoves(strings.Split(pairs, ",")); err == nil {
			t.Errorf("%s is accepted as %v", pairs, moves)
		}
	}
}

func TestMovesKeepPaths(t *testing.T) {
	moves := cluster.Moves{{From: "10.0.0.1", To: "10.1.0.1"}}
	for _, path := range []string{"/data/10.0.0.1/etcd", "/var/lib/etcd-10.0.0.1", "/etc/ssl/10.0.0.1-key.pem", "~/.ssh/10.0.0.1", "/mnt/etcd data/10.0.0.1"} {
		flags := "--key-file=" + path + " --listen-peer-urls=https://"
		if got := moves.Replace(flags + "10.0.0.1:2380"); got != flags+"10.1.0.1:2380" {
			t.Errorf("got %s, want the old path and the new URL", got)
		}
		cfg, err := cluster.Config{Members: []cluster.Member{{DataDir: path, WALDir: path, PeerURLs: []string{"https://10.0.0.1:2380"}}}}.Moved(moves)
		if err != nil {
			t.Fatal(err)
		}
		if m := cfg.Members[0]; m.DataDir != path || m.WALDir != path || m.PeerURLs[0] != "https://10.1.0.1:2380" {
			t.Errorf("got %+v, want the path %s and the new URL", m, path)
		}
	}
}
