package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func newKey(t *testing.T, secret string) *Key {
	t.Helper()
	key, err := NewKey(secret)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

const secret = "0123456789abcdef"

// startEcho starts a server that accepts only the command "echo".
func startEcho(t *testing.T) *Transport {
	t.Helper()
	l, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go Serve(t.Context(), l, newKey(t, secret+"\n"), func(args []string) (Command, error) {
		if args[0] != "echo" {
			return nil, errors.New("only echo")
		}
		return func(_ context.Context, rw io.ReadWriter) error {
			_, err := io.CopyN(rw, rw, 5)
			return err
		}, nil
	})
	return &Transport{Name: "cp-1", Address: l.Addr().String(), Key: newKey(t, secret)}
}

func TestSessionDespiteIdleConnections(t *testing.T) {
	to := startEcho(t)
	var idle []net.Conn
	for range maxHandshakes + 1 {
		conn, err := net.Dial("tcp", to.Address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		idle = append(idle, conn)
	}
	_ = idle[0].SetDeadline(time.Now().Add(handshakeTimeout / 2))
	if _, err := idle[0].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the oldest idle connection was not closed: %v", err)
	}
	s, err := to.Start(t.Context(), "echo")
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(s, "hello")
	if got, err := io.ReadAll(s); string(got) != "hello" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := to.Start(t.Context(), "other"); !strings.Contains(fmt.Sprint(err), "only echo") {
		t.Errorf("got %v, want the refusal", err)
	}
}

func TestBothSidesCheckTheKey(t *testing.T) {
	to := startEcho(t)
	to.Key = newKey(t, secret+"x")
	if _, err := to.Start(t.Context(), "echo"); !errors.Is(err, errOtherKey) {
		t.Errorf("the client accepted the server: %v", err)
	}
	to.Key.public = newKey(t, secret).public
	if _, err := to.Start(t.Context(), "echo"); err == nil {
		t.Error("the server accepted the client")
	}
	if _, err := NewKey("short\n"); err == nil {
		t.Error("a short secret was accepted")
	}
}

func TestListenOnAllAddresses(t *testing.T) {
	l, err := Listen("cp-1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if !l.Addr().(*net.TCPAddr).IP.IsUnspecified() {
		t.Errorf("listening on %s", l.Addr())
	}
}

func TestAnAgentCoversOnlyHostsWithAgents(t *testing.T) {
	hosts := []cluster.Host{{Name: "cp", Via: cluster.ViaLocal, Agent: "cp:1"}, {Name: "worker", Via: cluster.ViaSSH}}
	for key, want := range map[string]int{"": 2, "peer.key": 1} {
		got := Covered(cluster.Config{Hosts: hosts, Vault: &cluster.Vault{}, Backup: &cluster.Backup{PeerKey: key}})
		if len(got.Hosts) != want || got.Hosts[0].Name != "cp" || got.Vault == nil {
			t.Errorf("peer key %q: got hosts %v and vault %v, want %d hosts and the vault", key, got.Hosts, got.Vault, want)
		}
	}
}
