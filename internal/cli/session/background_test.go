package session

import (
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/test/pty"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationBackgroundUsesOnlyKeysUnlockedAtStart(t *testing.T) {
	t.Setenv(sshconfig.Variable, "none")
	t.Setenv("SSH_AUTH_SOCK", "")
	server := sshtest.Start(t)
	skipped, opened := filepath.Join(t.TempDir(), "skipped"), filepath.Join(t.TempDir(), "opened")
	server.Authorize(t, sshtest.WriteKey(t, skipped, "secret"), sshtest.WriteKey(t, opened, "secret"))
	host := func(key string) cluster.Host {
		return cluster.Host{Name: "cp", Via: cluster.ViaSSH, Address: server.User + "@" + server.Address(),
			Identities: []string{key}, KnownHosts: server.KnownHosts, StateDir: t.TempDir()}
	}
	program, person := pty.Open(t)
	if _, err := io.WriteString(person, "\nsecret\nsecret\n"); err != nil { // the last line must stay unread
		t.Fatal(err)
	}
	sess := &Session{UI: &console.UI{In: program, Err: io.Discard, Lang: "en"}}
	if got := sess.UnlockSSHKeys([]cluster.Host{host(skipped), host(skipped), host(opened)}); !slices.Equal(got, []string{opened}) {
		t.Fatalf("unlocked %v, want only %s", got, opened)
	}
	background := sess.Background()
	connect := func(key string) (connections int, err error) {
		transport, err := background("").SSHTransport(host(key))
		if err != nil {
			t.Fatal(err)
		}
		defer transport.Close()
		err = transport.Remove(wait.Context(t))
		return transport.Stats().Connections, err
	}
	if n, err := connect(opened); n != 1 {
		t.Errorf("the unlocked key made %d connections, want 1: %v", n, err)
	}
	if _, err := connect(skipped); err == nil || !strings.Contains(err.Error(), "ssh-add "+skipped) {
		t.Errorf("the skipped key: got %v, want the advice to run ssh-add", err)
	}
}
