package ssh

import (
	"crypto/ed25519"
	"errors"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh/agent"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationProxyCommand(t *testing.T) {
	t.Parallel()
	gateway, s, home := sshtest.Start(t), sshtest.Start(t), t.TempDir()
	text := alias("gw", gateway) + alias("cp", s) + "Match originalhost cp exec true\n ProxyCommand ssh -F " + home + "/config -W '%h:%p' gw\n"
	o := configured(t, home, cluster.Host{Address: "cp"}, text)
	if err := connects(t, o); err != nil || !strings.Contains(gateway.Log(), "Accepted publickey") {
		t.Errorf("got %v, want a connection through the gateway", err)
	}
	o.KnownHosts = []string{home + "/empty"}
	checkError(t, "an unknown key", connects(t, o), ErrHostKey)
	wait.For(t, "the commands to end", func() bool { return len(gateway.Sessions()) == 0 })

	o = configured(t, home, cluster.Host{Address: "cp"}, alias("cp", s)+" ProxyCommand sh -c 'echo ticket \"#1\" expired >&2; exit 3'\n")
	checkError(t, "a failing command", connects(t, o), errProxy, "exit status 3", "ticket #1 expired")
}

// Only the system's ssh reads IdentityAgent.
func TestIntegrationLoginThroughOpenSSH(t *testing.T) {
	s, home, ring := sshtest.Start(t), t.TempDir(), agent.NewKeyring()
	public, private, err := ed25519.GenerateKey(nil)
	if err = errors.Join(err, ring.Add(agent.AddedKey{PrivateKey: private})); err != nil {
		t.Fatal(err)
	}
	s.Authorize(t, sshtest.Write(t, home+"/unused", private, public, ""))
	text := alias("cp", s) + " StrictHostKeyChecking no\n IdentityAgent " + serveAgent(t, ring) + "\n"
	o := configured(t, home, cluster.Host{Address: "cp", StateDir: t.TempDir()}, text)
	o.Binary, o.SpareDirs = testBinary, nil
	m := newTransport(t, o)
	t.Run("conformance", func(t *testing.T) {
		dial(t, m, t.TempDir())
		transporttest.Run(t, func(*testing.T) transport.Transport { return m })
	})
	m.Close()
	wait.For(t, "ssh to end", func() bool { return len(s.Sessions()) == 0 })

	o.KnownHosts = []string{home + "/empty"}
	checkError(t, "an unknown key", connects(t, o), ErrHostKey, "Host key verification failed")
}
