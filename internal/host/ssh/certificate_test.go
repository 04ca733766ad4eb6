package ssh

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

// serverWithCertificate starts a server that presents a host certificate. It also returns the certified key.
func serverWithCertificate(t *testing.T, ca sshtest.CA, until time.Time, names ...string) (*sshtest.Server, ssh.PublicKey) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "host")
	key := sshtest.WriteKey(t, file, "")
	ca.Certify(t, file, key, ssh.HostCert, until, names...)
	return sshtest.Start(t, "HostKey "+file, "HostCertificate "+file+"-cert.pub"), key
}

func writeKnownHosts(t *testing.T, o *Options, lines ...string) {
	t.Helper()
	o.KnownHosts = []string{filepath.Join(t.TempDir(), "known_hosts")}
	if err := os.WriteFile(o.KnownHosts[0], []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestIntegrationHostCertificates checks that a host is trusted through the CA that signed its key. Otherwise its
// plain key is checked, as ssh does. A CA line must never make a host's key appear to have changed.
func TestIntegrationHostCertificates(t *testing.T) {
	t.Parallel()
	ca, stranger := sshtest.NewCA(t), sshtest.NewCA(t)
	tomorrow := time.Now().Add(24 * time.Hour)
	good, key := serverWithCertificate(t, ca, tomorrow, "127.0.0.1")
	ended, endedKey := serverWithCertificate(t, ca, time.Now().Add(-time.Hour), "127.0.0.1")
	named, _ := serverWithCertificate(t, ca, tomorrow, "another.example.com")
	bare := sshtest.Start(t)
	for name, c := range map[string]struct {
		s     *sshtest.Server
		lines []string
		is    string // a substring of the error, or empty if the connection succeeds
	}{
		"by the CA, with the port":  {good, []string{"@cert-authority [127.0.0.1]:PORT " + ca.Key()}, ""},
		"by the CA of all":          {good, []string{"@cert-authority * " + ca.Key()}, ""},
		"by the CA and a key":       {good, []string{knownhosts.Line([]string{good.Address()}, good.HostKey), "@cert-authority 127.0.0.1 " + ca.Key()}, ""},
		"by its plain key alone":    {good, []string{knownhosts.Line([]string{good.Address()}, key)}, ""},
		"not at all":                {good, nil, "which is not known"},
		"another CA":                {good, []string{"@cert-authority * " + stranger.Key()}, "which is not known"},
		"a revoked CA":              {good, []string{"@cert-authority * " + ca.Key(), "@revoked * " + ca.Key()}, "is revoked"},
		"a revoked key":             {good, []string{"@cert-authority * " + ca.Key(), "@revoked * " + string(ssh.MarshalAuthorizedKey(key))}, "is revoked"},
		"an expired one":            {ended, []string{"@cert-authority * " + ca.Key()}, "expired"},
		"an expired one, known key": {ended, []string{"@cert-authority * " + ca.Key(), knownhosts.Line([]string{ended.Address()}, endedKey)}, ""},
		"for another host":          {named, []string{"@cert-authority * " + ca.Key()}, "another.example.com"},
		"no certificate at all":     {bare, []string{"@cert-authority * " + ca.Key()}, "which is not known"},
	} {
		o := optionsFor(c.s, t.TempDir())
		o.Keys = &Keys{}
		for i, l := range c.lines {
			c.lines[i] = strings.TrimSpace(strings.Replace(l, "PORT", c.s.Address()[strings.LastIndex(c.s.Address(), ":")+1:], 1))
		}
		writeKnownHosts(t, &o, c.lines...)
		err := connects(t, o)
		if c.is == "" {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		checkError(t, name, err, ErrHostKey, c.is)
		if strings.Contains(err.Error(), "man-in-the-middle") {
			t.Errorf("%s: the error suggests an attack: %v", name, err)
		}
		yes := func(*HostKeyError) (bool, error) { return true, nil }
		_, err = newTransport(t, o).Accept(t.Context(), yes)
		if revoked := c.is == "is revoked"; revoked != errors.Is(err, ErrHostKey) {
			t.Errorf("%s: accept: %v", name, err)
		} else if !revoked && connects(t, o) != nil {
			t.Errorf("%s: not known after it was accepted", name)
		}
	}
}

// TestIntegrationUserCertificates checks that the certificate next to a key is offered, and those in the agent.
func TestIntegrationUserCertificates(t *testing.T) {
	t.Parallel()
	ca := sshtest.NewCA(t)
	trusted := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(trusted, []byte(ca.Key()), 0o600); err != nil {
		t.Fatal(err)
	}
	s := sshtest.Start(t, "TrustedUserCAKeys "+trusted)
	s.Authorize(t)
	o := optionsFor(s, t.TempDir())
	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	tomorrow := time.Now().Add(24 * time.Hour)
	plain, locked, usual := filepath.Join(home, "plain"), filepath.Join(home, "locked"), filepath.Join(home, ".ssh", "id_ed25519")
	for file, word := range map[string]string{plain: "", locked: "secret", usual: ""} {
		ca.Certify(t, file, sshtest.WriteKey(t, file, word), ssh.UserCert, tomorrow, s.User)
	}
	ask := func(string) ([]byte, error) { return []byte("secret"), nil }
	for name, c := range map[string]struct {
		files []string
		keys  *Keys
	}{
		"a named key":       {[]string{plain}, &Keys{}},
		"an encrypted key":  {[]string{locked}, &Keys{Ask: ask}},
		"ssh's usual files": {nil, &Keys{Home: home}},
	} {
		o.Identities, o.Keys = c.files, c.keys
		if err := connects(t, o); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	held := filepath.Join(home, "held")
	cert := ca.Certify(t, held, sshtest.WriteKey(t, held, ""), ssh.UserCert, tomorrow, s.User)
	b, err := os.ReadFile(held)
	if err != nil {
		t.Fatal(err)
	}
	private, err := ssh.ParseRawPrivateKey(b)
	ring := agent.NewKeyring()
	if err = errors.Join(err, ring.Add(agent.AddedKey{PrivateKey: private, Certificate: cert}), os.Remove(held+"-cert.pub")); err != nil {
		t.Fatal(err)
	}
	socket := serveAgent(t, ring)
	for name, files := range map[string][]string{"the agent's": nil, "the agent's, for a named key": {held}} {
		o.Identities, o.Keys = files, &Keys{Agent: socket}
		if err := connects(t, o); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	o.Identities, o.Keys = []string{plain}, &Keys{}
	ca.Certify(t, plain, sshtest.WriteKey(t, plain, ""), ssh.UserCert, time.Now().Add(-time.Hour), s.User)
	checkError(t, "an expired certificate", connects(t, o), ErrAuth, "its certificate expired")
	ca.Certify(t, plain, sshtest.WriteKey(t, filepath.Join(home, "other"), ""), ssh.UserCert, tomorrow, s.User)
	checkError(t, "another key's certificate", connects(t, o), ErrAuth, plain+"-cert.pub")
}
