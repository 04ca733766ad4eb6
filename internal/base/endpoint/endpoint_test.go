package endpoint

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/ports"
)

func TestParse(t *testing.T) {
	for raw, want := range map[string]Endpoint{
		"https://10.0.0.1:6443":     {"tcp", "10.0.0.1:6443", "10.0.0.1", true},
		"https://api.example.org":   {"tcp", "api.example.org:443", "api.example.org", true},
		"https://api.example.org/":  {"tcp", "api.example.org:443", "api.example.org", true},
		"http://etcd-1":             {"tcp", "etcd-1:80", "etcd-1", false},
		" http://127.0.0.1:2379 ":   {"tcp", "127.0.0.1:2379", "127.0.0.1", false},
		"https://[fd00::1]":         {"tcp", "[fd00::1]:443", "fd00::1", true},
		"https://[fd00::1]:2380":    {"tcp", "[fd00::1]:2380", "fd00::1", true},
		"unix:///run/etcd.sock":     {"unix", "/run/etcd.sock", "", false},
		"unix://localhost:23790001": {"unix", "localhost:23790001", "", false},
		"unixs:///run/etcd.sock":    {"unix", "/run/etcd.sock", "", true},
	} {
		if got, err := Parse(raw); err != nil || got != want {
			t.Errorf("%q: %+v, %v; want %+v", raw, got, err, want)
		}
	}
	for _, raw := range []string{"", "10.0.0.1:2379", "etcd-1:2379", "https://", "https://:2379", "ssh://cp-1", "http://%"} {
		if got, err := Parse(raw); err == nil {
			t.Errorf("Parse(%q) = %+v, want an error", raw, got)
		}
	}
}

func TestAccepting(t *testing.T) {
	l := ports.Listen(t)
	socket := t.TempDir() + "/s"
	own, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	address := l.Addr().String()
	if got := Accepting(t.Context(), []string{"nothing", "https://" + address, "unix://" + socket}, time.Second); got != address {
		t.Errorf("Accepting = %q, want %s", got, address)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if got := Accepting(t.Context(), []string{"https://" + address, "unix://" + socket}, time.Second); !strings.HasSuffix(got, "/s") {
		t.Errorf("Accepting = %q, want the unix socket", got)
	}
}
