package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

func TestIntegrationKnownHostsAccept(t *testing.T) {
	s := sshtest.Start(t)
	dir := t.TempDir()
	known := filepath.Join(dir, "known_hosts")
	cfg := fmt.Sprintf(`cluster: t
hosts:
  - {name: cp-1, via: ssh, address: '%s@%s', identities: [%s], knownHosts: %s}
  - {name: box, via: local, stateDir: /srv/other}
members:
  - {name: m1, host: cp-1, dataDir: /x, clientURLs: ['http://h:1'], peerURLs: ['http://h:2'], run: {systemd: etcd}}
`, s.User, s.Address(), s.Identity, known)
	if err := os.WriteFile(dir+"/salvor.yaml", []byte(cfg), 0o600); err != nil {
		t.Fatal(err)
	}
	right := ssh.FingerprintSHA256(s.HostKey)
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"cp-1"}, exit.Stopped, "--fingerprint " + right},
		{[]string{"cp-1", "--fingerprint", "SHA256:other"}, exit.Error, right},
		{[]string{"cp-1", "--fingerprint", "MD5:x"}, exit.Usage, "SHA256:"},
		{[]string{"box"}, exit.Usage, "not configured to use SSH"},
		{[]string{"nobody"}, exit.Usage, "neither in the configuration"},
		{[]string{"cp-1", "--fingerprint", right}, exit.OK, "accepted ssh-ed25519 " + right},
		{[]string{"cp-1"}, exit.OK, "its host key is already known"},
	} {
		var out bytes.Buffer
		sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &out}, Version: version}
		code := execute(t.Context(), sess, append([]string{"known-hosts", "accept", "--config", dir + "/salvor.yaml"}, c.args...))
		if code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("%v: exit code %d, want %d; output:\n%s", c.args, code, c.code, out.String())
		}
	}
	s.Authorize(t) // a failed login must not affect host keys
	var out bytes.Buffer
	sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &out}, Version: version}
	if code := execute(t.Context(), sess, []string{"known-hosts", "accept", "--config", dir + "/salvor.yaml", "cp-1"}); code != exit.OK || !strings.Contains(out.String(), "SSH authentication failed") {
		t.Errorf("exit code %d: %s", code, out.String())
	}
}

func TestIntegrationAcceptUsesTheSSHConfiguration(t *testing.T) {
	s, dir := sshtest.Start(t), t.TempDir()
	t.Setenv("HOME", dir)
	t.Setenv("SSH_AUTH_SOCK", "")
	t.Setenv(sshconfig.Variable, dir+"/config")
	for name, text := range map[string]string{
		"config": fmt.Sprintf("Host gw\n HostName %s\n Port %d\n IdentityFile %s\n UserKnownHostsFile ~/%%n\n GlobalKnownHostsFile none\n", s.Host, s.Port, s.Identity),
		"salvor.yaml": `{cluster: t, hosts: [{name: cp-1, via: ssh, address: gw}],
  members: [{name: m1, host: cp-1, dataDir: /x, clientURLs: ['http://h:1'], peerURLs: ['http://h:2'], run: {systemd: etcd}}]}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range [][2]string{{"cp-1", "accepted ssh-ed25519"}, {"gw", "already known"}} {
		var out bytes.Buffer
		sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &out}, Version: version}
		code := execute(t.Context(), sess, []string{"known-hosts", "accept", c[0], "--config", dir + "/salvor.yaml", "--fingerprint", ssh.FingerprintSHA256(s.HostKey)})
		if code != exit.OK || !strings.Contains(out.String(), c[1]) || strings.Contains(out.String(), "authentication failed") {
			t.Errorf("%s: exit code %d, want 0 and %q: %s", c[0], code, c[1], out.String())
		}
	}
}

// TestIntegrationAcceptWithoutConfig checks that the key, jump hosts and known_hosts file can be passed with
// the same flags as for init.
func TestIntegrationAcceptWithoutConfig(t *testing.T) {
	between, s := sshtest.Start(t), sshtest.Start(t)
	for _, one := range []*sshtest.Server{between, s} { // both accept one key, which is not in a default location
		key, err := os.ReadFile(between.Identity)
		if err != nil {
			t.Fatal(err)
		}
		signer, err := ssh.ParsePrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		one.Authorize(t, signer.PublicKey())
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("SSH_AUTH_SOCK", "")
	t.Chdir(t.TempDir())
	address := func(s *sshtest.Server) string { return s.User + "@" + s.Address() }
	known := filepath.Join(t.TempDir(), "known_hosts")
	accept := func(s *sshtest.Server, more ...string) {
		t.Helper()
		var out bytes.Buffer
		sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &out}, Version: version}
		args := append([]string{"known-hosts", "accept", address(s), "--ssh-key", between.Identity, "--known-hosts", known,
			"--fingerprint", ssh.FingerprintSHA256(s.HostKey)}, more...)
		if code := execute(t.Context(), sess, args); code != exit.OK || !strings.Contains(out.String(), "accepted ssh-ed25519") || strings.Contains(out.String(), "SSH authentication failed") {
			t.Errorf("%v: exit code %d: %s", args, code, out.String())
		}
	}
	accept(between)
	accept(s, "--jump", address(between))
}
