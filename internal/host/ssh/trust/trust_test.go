package trust_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/host/ssh/trust"
)

func newKey(t *testing.T) ssh.PublicKey {
	t.Helper()
	return sshtest.WriteKey(t, filepath.Join(t.TempDir(), "key"), "")
}

func line(hosts string, key ssh.PublicKey) string {
	return hosts + " " + string(ssh.MarshalAuthorizedKey(key))
}

func readCertificate(t *testing.T, text string) (*trust.Hosts, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "known_hosts")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return trust.Read(file)
}

// outcome summarizes the result of Check.
func outcome(err error) string {
	var other *knownhosts.KeyError
	var revoked *knownhosts.RevokedError
	var uncertified *trust.UncertifiedError
	prefix := ""
	if errors.As(err, &uncertified) {
		prefix = "uncertified, "
	}
	switch {
	case err == nil:
		return "trusted"
	case errors.As(err, &revoked):
		return fmt.Sprintf("revoked at %s:%d", filepath.Base(revoked.Revoked.Filename), revoked.Revoked.Line)
	case errors.As(err, &other) && len(other.Want) > 0:
		return fmt.Sprintf("%sdiffers from %s:%d", prefix, filepath.Base(other.Want[0].Filename), other.Want[0].Line)
	case errors.As(err, &other):
		return prefix + "unknown"
	}
	return err.Error()
}

func TestCheck(t *testing.T) {
	key, other, ca, stranger := newKey(t), newKey(t), sshtest.NewCA(t), sshtest.NewCA(t)
	certify := func(by sshtest.CA, kind uint32, valid time.Duration, name string) ssh.PublicKey {
		return by.Certify(t, filepath.Join(t.TempDir(), "key"), key, kind, time.Now().Add(valid), name)
	}
	cert, authority := certify(ca, ssh.HostCert, time.Hour, "cp"), "@cert-authority cp "+ca.Key()
	for name, c := range map[string]struct {
		known, address string
		key            ssh.PublicKey
		want           string
	}{
		"a known key":               {line("cp", key), "cp:22", key, "trusted"},
		"a hashed name":             {line(knownhosts.HashHostname("cp"), key), "cp:22", key, "trusted"},
		"an empty file":             {"", "cp:22", key, "unknown"},
		"another host's key":        {line("other", key), "cp:22", key, "unknown"},
		"a changed key":             {"\n" + line("cp", other), "cp:22", key, "differs from known_hosts:2"},
		"known without the port":    {line("cp", key), "cp:2222", key, "trusted"},
		"known at another port":     {line("[cp]:2222", key), "cp:22", key, "unknown"},
		"changed at this port":      {line("[cp]:2222", other) + line("cp", key), "cp:2222", key, "differs from known_hosts:1"},
		"a revoked key":             {line("cp", key) + line("@revoked *", key), "cp:22", key, "revoked at known_hosts:2"},
		"invalid lines":             {"half a\n" + line("cp", key), "cp:22", key, "trusted"},
		"only invalid lines":        {"half a\n", "cp:22", key, "unknown"},
		"a revocation in a comment": {"# @revoked x\n" + line("cp", key), "cp:22", key, "trusted"},
		"invalid lines, changed":    {"half a\n" + line("cp", other), "cp:22", key, "differs from known_hosts:2"},
		"invalid lines, revoked":    {"half a\n" + line("@revoked *", key), "cp:22", key, "revoked at known_hosts:2"},
		"a certificate":             {authority, "cp:22", cert, "trusted"},
		"a certificate at a port":   {authority, "cp:2222", cert, "trusted"},
		"a CA is not a host key":    {authority, "cp:22", key, "unknown"},
		"another CA":                {authority, "cp:22", certify(stranger, ssh.HostCert, time.Hour, "cp"), "uncertified, unknown"},
		"another principal":         {authority, "cp:22", certify(ca, ssh.HostCert, time.Hour, "other"), "uncertified, unknown"},
		"a user certificate":        {authority, "cp:22", certify(ca, ssh.UserCert, time.Hour, "cp"), "uncertified, unknown"},
		"expired":                   {authority, "cp:22", certify(ca, ssh.HostCert, -time.Hour, "cp"), "uncertified, unknown"},
		"expired, but a known key":  {authority + line("cp", key), "cp:22", certify(ca, ssh.HostCert, -time.Hour, "cp"), "trusted"},
		"no CA, and a changed key":  {line("cp", other), "cp:22", cert, "uncertified, differs from known_hosts:1"},
		"a revoked CA":              {authority + "@revoked * " + ca.Key(), "cp:22", cert, "revoked at known_hosts:2"},
		"certified, but revoked":    {authority + line("@revoked *", key), "cp:22", cert, "revoked at known_hosts:2"},
	} {
		hosts, err := readCertificate(t, c.known)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := outcome(hosts.Check(c.address, &net.TCPAddr{}, c.key)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestReadErrors(t *testing.T) {
	if _, err := readCertificate(t, line("cp", newKey(t))+"@revoked x y z\n"); err == nil || !strings.Contains(err.Error(), "known_hosts:2") {
		t.Errorf("an invalid revocation: got %v, want an error with its line", err)
	}
	if _, err := readCertificate(t, strings.TrimSpace(line("cp", newKey(t)))+line("@revoked *", newKey(t))); err == nil {
		t.Error("a revocation that was appended to an unfinished line is skipped")
	}
	if _, err := trust.Read(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing file: got %v, want ErrNotExist", err)
	}
}

func TestAlgorithms(t *testing.T) {
	hosts, err := readCertificate(t, line("plain", newKey(t))+"@cert-authority signed "+sshtest.NewCA(t).Key())
	if err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{"plain:22", "plain:2222"} {
		if got := hosts.Algorithms(address); !slices.Equal(got, []string{ssh.KeyAlgoED25519}) {
			t.Errorf("%s: got %v, want only the type of the known key", address, got)
		}
	}
	if got := hosts.Algorithms("signed:2222"); got[0] != ssh.CertAlgoED25519v01 || !slices.Contains(got, ssh.KeyAlgoED25519) {
		t.Errorf("with a CA: got %v, want certificates and then plain keys", got)
	}
	if got := hosts.Algorithms("new:22"); slices.Contains(got, ssh.CertAlgoED25519v01) || !slices.Contains(got, ssh.KeyAlgoRSASHA512) {
		t.Errorf("an unknown host: got %v, want all plain key types", got)
	}
}

func newSigner(t *testing.T) (ssh.Signer, string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "key")
	sshtest.WriteKey(t, file, "")
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	s, err := ssh.ParsePrivateKey(b)
	if err != nil {
		t.Fatal(err)
	}
	return s, file
}

func TestCertified(t *testing.T) {
	ca, until := sshtest.NewCA(t), time.Now().Add(time.Hour).Truncate(time.Second)
	key, file := newSigner(t)
	other, otherFile := newSigner(t)
	inAgent := func(s ssh.Signer) ssh.Signer {
		certified, err := ssh.NewCertSigner(ca.Certify(t, otherFile, s.PublicKey(), ssh.UserCert, until, "agent"), s)
		if err != nil {
			t.Fatal(err)
		}
		return certified
	}
	if got, err := trust.Certified(key, file, nil); err != nil || len(got) != 1 {
		t.Errorf("without a certificate: got %d signers, %v; want the key", len(got), err)
	}
	held := []ssh.Signer{other, inAgent(other), inAgent(key)}
	ca.Certify(t, file, key.PublicKey(), ssh.UserCert, until, "file")
	got, err := trust.Certified(key, file, held)
	if err != nil || len(got) != 3 || got[1] != held[2] || got[2] != key {
		t.Fatalf("got %d signers, %v; want the file's certificate, the agent's and the key", len(got), err)
	}
	if at, expires := trust.Expiry(got[0].PublicKey()); !expires || !at.Equal(until) {
		t.Errorf("the certificate expires at %v (%v), want %v", at, expires, until)
	}
	if _, expires := trust.Expiry(key.PublicKey()); expires {
		t.Error("a plain key expires")
	}
	for name, content := range map[string][]byte{
		"another key's certificate": ssh.MarshalAuthorizedKey(held[1].PublicKey()),
		"a plain key":               ssh.MarshalAuthorizedKey(key.PublicKey()),
		"no key":                    []byte("half a"),
	} {
		if err := os.WriteFile(file+"-cert.pub", content, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := trust.Certified(key, file, nil); err == nil || len(got) != 1 {
			t.Errorf("%s: got %d signers, %v; want the key and an error", name, len(got), err)
		}
	}
}
