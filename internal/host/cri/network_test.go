package cri

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func touch(t *testing.T, dir, name string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestMissingPlugin(t *testing.T) {
	first, second := filepath.Join(t.TempDir(), "absent"), t.TempDir()
	n := parseNetwork(fmt.Sprintf(`{"PluginDirs":[%q,%q],"Networks":[
		{"Config":{"Name":"cni-loopback","Plugins":[{"Network":{"type":"loopback"}}]},"IFName":"lo"},
		{"Config":{"Name":"pods","Plugins":[{"Network":{"type":"bridge","ipam":{"type":"host-local"}}},{"Network":{"type":"portmap","ipam":{"type":"built-in"}}}]},"IFName":"eth0"}]}`, first, second))
	if got := (Network{Plugins: n.Plugins, Dirs: n.Dirs[:1]}).MissingPlugin(); got != "" {
		t.Errorf("no directory can be seen: got %q, want no verdict", got)
	}
	for _, want := range []string{"loopback", "bridge", "host-local", "portmap"} {
		if got := n.MissingPlugin(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		touch(t, second, want)
	}
	if got := n.MissingPlugin(); got != "" {
		t.Errorf("all are installed: got %q", got)
	}
}

func TestNetworkIsUntriedUntilAPodHasIt(t *testing.T) {
	dir, n := t.TempDir(), Network{Name: "pods"}
	for _, c := range []struct {
		result string
		want   bool
	}{{"cni-loopback-0a1b-lo", false}, {"bridge-dead-eth0", false}, {"bridge-0a1b-eth0", true}, {"pods-old-2c3d-eth0", true}, {"pods-4e5f-eth0", false}} {
		if touch(t, dir, c.result); n.IsUntried(dir, []string{"0a1b", "2c3d", "4e5f"}) != c.want {
			t.Errorf("after %s: want %t", c.result, c.want)
		}
	}
}
