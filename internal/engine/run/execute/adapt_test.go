package execute

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestMembersThatHaveNotStartedGetNames(t *testing.T) {
	env := Env{Config: cluster.Config{Members: []cluster.Member{{Name: "configured", PeerURLs: []string{"http://c:1"}}}}}
	list := []cluster.MemberEntry{{ID: 1, Name: "started", PeerURLs: []string{"http://a:1"}}, {ID: 2, PeerURLs: []string{"http://b:1"}}, {ID: 3, PeerURLs: []string{"http://c:1"}}}
	if got, want := env.formatInitialCluster(list, 2, "own"), "started=http://a:1,own=http://b:1,configured=http://c:1"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
