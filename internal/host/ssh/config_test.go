package ssh

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

// configured returns the options for a host, given the text of ~/.ssh/config in home.
func configured(t *testing.T, home string, h cluster.Host, text string) Options {
	t.Helper()
	file := filepath.Join(home, "config")
	if err := os.WriteFile(file, []byte("GlobalKnownHostsFile none\n"+text), 0o600); err != nil {
		t.Fatal(err)
	}
	o, err := OptionsFor(h, sshconfig.Config{Home: home, User: file}, "")
	if err != nil {
		t.Fatal(err)
	}
	o.Keys = &Keys{Home: home}
	return o
}

// alias returns a Host block that has everything needed to log in to a server.
func alias(name string, s *sshtest.Server) string {
	return fmt.Sprintf("Host %s\n HostName %s\n Port %d\n User %s\n IdentityFile %s\n UserKnownHostsFile %s\n", name, s.Host, s.Port, s.User, s.Identity, s.KnownHosts)
}

func TestIntegrationAliasesAndProxyJump(t *testing.T) {
	t.Parallel()
	outer, inner, last := sshtest.Start(t), sshtest.Start(t), sshtest.Start(t)
	text := alias("outer", outer) + alias("inner", inner) + alias("cp", last) + " ProxyJump outer,inner\n"
	for name, h := range map[string]cluster.Host{
		"only the alias": {Address: "cp"},
		// These files do not work for the jump hosts, which keep their own.
		"its own files": {Address: "cp", Identities: []string{last.Identity}, KnownHosts: last.KnownHosts},
	} {
		o := configured(t, t.TempDir(), h, text)
		if err := connects(t, o); err != nil || len(o.Jump) != 2 {
			t.Errorf("%s: %v, through %d jump hosts; want a connection through 2", name, err, len(o.Jump))
		}
	}
}

func TestIntegrationExplicitSettingsSurviveTheConfiguration(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	h := cluster.Host{Address: s.User + "@" + s.Address(), Identities: []string{s.Identity}, KnownHosts: s.KnownHosts}
	const text = "User nobody\nPort 1\nIdentityFile /missing\nUserKnownHostsFile /missing\nProxyCommand false\nMatch exec false\n HostKeyAlias x\n"
	if err := connects(t, configured(t, t.TempDir(), h, text)); err != nil {
		t.Error(err)
	}
	h.Identities = nil
	checkError(t, "a failed connection", connects(t, configured(t, t.TempDir(), h, text)), ErrAuth, "its ProxyCommand failed")
}

func TestIntegrationConfigurationCannotDisableHostKeyChecking(t *testing.T) {
	t.Parallel()
	s, home := sshtest.Start(t), t.TempDir()
	const lax = "StrictHostKeyChecking no\nNoHostAuthenticationForLocalhost yes\nUserKnownHostsFile /dev/null\nHostKeyAlias first\n"
	o := configured(t, home, cluster.Host{Address: "cp"}, lax+alias("cp", s))
	checkError(t, "an unknown key", connects(t, o), ErrHostKey, s.Address(), "host keys are always checked")
	if _, err := newTransport(t, o).Accept(t.Context(), func(*HostKeyError) (bool, error) { return true, nil }); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(home, ".ssh", "known_hosts")); !strings.HasPrefix(string(b), "first ssh-ed25519 ") {
		t.Errorf("known_hosts has %q (%v), want the key under its HostKeyAlias", b, err)
	}
	other := configured(t, home, cluster.Host{Address: "cp"}, lax+alias("cp", sshtest.Start(t)))
	checkError(t, "another key under the same alias", connects(t, other), ErrHostKey, "does not match")
}

func TestIntegrationHostKeyAliasDoesNotApplyToKnownHosts(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	h := cluster.Host{Address: s.User + "@" + s.Address(), Identities: []string{s.Identity}, KnownHosts: s.KnownHosts}
	if err := connects(t, configured(t, t.TempDir(), h, "HostKeyAlias other\n")); err != nil {
		t.Error(err)
	}
}

func TestIntegrationIdentityFilesAndTheAgent(t *testing.T) {
	t.Parallel()
	s, home := sshtest.Start(t, "MaxAuthTries 3"), t.TempDir()
	var held []any
	ring := agent.NewKeyring()
	for range 5 {
		_, key, err := ed25519.GenerateKey(nil)
		if err = errors.Join(err, ring.Add(agent.AddedKey{PrivateKey: key})); err != nil {
			t.Fatal(err)
		}
		held = append(held, key)
	}
	socket := serveAgent(t, ring)
	public := func(i int) ssh.PublicKey {
		return sshtest.Write(t, filepath.Join(home, fmt.Sprint(i)), held[i], held[i].(ed25519.PrivateKey).Public(), "")
	}
	s.Authorize(t, public(0), public(4))
	if err := os.WriteFile(filepath.Join(home, "4.pub"), ssh.MarshalAuthorizedKey(public(4)), 0o644); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"IdentityFile ~/missing":                   "0 1 2 3 4",
		"IdentityFile ~/4":                         "4 0 1 2 3",
		"IdentityFile ~/4.pub\nIdentitiesOnly yes": "4",
	} {
		o := configured(t, home, cluster.Host{Address: s.User + "@" + s.Address(), KnownHosts: s.KnownHosts}, text)
		o.Keys.Agent = socket
		offered := o.Keys.offer(o.Address.Identities, o.Address.IdentitiesOnly, nil)
		offered.close()
		got := make([]string, len(offered.signers))
		for i := range held {
			if at := indexOfKey(offered.signers, public(i)); at >= 0 {
				got[at] = fmt.Sprint(i)
			}
		}
		if err := connects(t, o); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%q: offered the keys %v, want %s; connection: %v", text, got, want, err)
		}
	}
}
