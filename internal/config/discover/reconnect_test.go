package discover

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestReconnect(t *testing.T) {
	at := func(host, peer string) cluster.Config {
		return cluster.Config{Hosts: []cluster.Host{{Name: host, Address: host}}, Members: []cluster.Member{{Host: host, PeerURLs: []string{"https://" + peer + ":2380"}}}}
	}
	other := at("found", "10.0.0.1")
	other.Members[0].Name = "other"
	if _, same := Reconnect(at("file", "10.0.0.1"), nil, other); same {
		t.Error("a member with another name at the same private address counts as the same cluster")
	}
	for _, x := range []struct{ file, found, want string }{{"10.0.0.1", "10.0.0.1", "found"}, {"10.0.0.1", "10.0.0.2", "file"}, {"localhost", "localhost", "file"}} {
		got, same := Reconnect(at("file", x.file), nil, at("found", x.found))
		if h := got.Hosts[0]; same != (x.want == "found") || h.Address != x.want || h.Name != "file" {
			t.Errorf("%+v: got %+v, same cluster: %v", x, h, same)
		}
	}
}
