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

func TestMovedRefusesToRenameData(t *testing.T) {
	moves := cluster.Moves{{From: "10.0.0.1", To: "10.1.0.1"}}
	for path, refused := range map[string]bool{"/data/10.0.0.1/etcd": true, "/var/lib/etcd-10.0.0.1": true, "/data/10.0.0.11": false} {
		for _, m := range []cluster.Member{{Name: "a", DataDir: path}, {Name: "a", DataDir: "/d", WALDir: path}} {
			_, err := cluster.Config{Members: []cluster.Member{m}}.Moved(moves)
			if (err != nil) != refused {
				t.Errorf("data dir %s, WAL %s: got %v, want refused %v", m.DataDir, m.WAL(), err, refused)
			}
		}
	}
}
