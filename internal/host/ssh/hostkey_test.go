package ssh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

// start runs one session and returns its error.
func start(t *testing.T, m *Transport) error {
	t.Helper()
	s, err := m.Start(t.Context(), "host", "digest")
	if err != nil {
		return err
	}
	return errors.Join(s.Wait(), s.Close())
}

// checkError checks that err matches kind and contains all the given substrings.
func checkError(t *testing.T, what string, err, kind error, words ...string) {
	t.Helper()
	if err == nil || (kind != nil && !errors.Is(err, kind)) {
		t.Errorf("%s: got %v, want %v", what, err, kind)
		return
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("%s: got %v, want it to contain %q", what, err, w)
		}
	}
}

func TestIntegrationUnknownHostKeyIsRefusedAndAccepted(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	o := optionsFor(s, t.TempDir())
	known := filepath.Join(t.TempDir(), "deep", "known_hosts")
	o.KnownHosts = []string{known}
	m := newTransport(t, o)
	fingerprint := ssh.FingerprintSHA256(s.HostKey)
	checkError(t, "an unknown key", start(t, m), ErrHostKey, fingerprint, "ssh-ed25519", "salvor setup known-hosts accept cp-1", s.Address())
	if _, err := os.Stat(known); err == nil {
		t.Error("the file was written without consent")
	}

	no := func(*HostKeyError) (bool, error) { return false, nil }
	if got, err := m.Accept(t.Context(), no); !errors.Is(err, ErrHostKey) || len(got) != 0 {
		t.Errorf("declined: %v, %v", got, err)
	}
	asked := ""
	yes := func(e *HostKeyError) (bool, error) { asked += e.Fingerprint; return true, nil }
	if got, err := m.Accept(t.Context(), yes); err != nil || len(got) != 1 || asked != fingerprint {
		t.Fatalf("accepted: %v, %v; asked for %q", got, err, asked)
	}
	if err := start(t, m); err != nil {
		t.Errorf("after the key was accepted: %v", err)
	}
	if got, err := m.Accept(t.Context(), no); err != nil || len(got) != 0 {
		t.Errorf("nothing to accept: %v, %v", got, err)
	}
	if st, err := os.Stat(known); err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", st, err)
	}
}

func TestIntegrationChangedHostKeyIsRefused(t *testing.T) {
	t.Parallel()
	s := sshtest.Start(t)
	o := optionsFor(s, t.TempDir())
	other := sshtest.WriteKey(t, filepath.Join(t.TempDir(), "other"), "")
	file := filepath.Join(t.TempDir(), "known_hosts")
	o.KnownHosts = []string{file}
	m := newTransport(t, o)
	yes := func(*HostKeyError) (bool, error) { return true, nil }
	for name, c := range map[string]struct{ line, word string }{
		"changed": {knownhosts.Line([]string{s.Address()}, other), "find out which"},
		"hashed":  {knownhosts.HashHostname(knownhosts.Normalize(s.Address())) + " " + strings.TrimSpace(string(ssh.MarshalAuthorizedKey(other))), "find out which"},
		"revoked": {"@revoked * " + strings.TrimSpace(string(ssh.MarshalAuthorizedKey(s.HostKey))), "is revoked"},
	} {
		text := "# a comment\n" + c.line + "\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		checkError(t, name, start(t, m), ErrHostKey, file+":2", ssh.FingerprintSHA256(s.HostKey), c.word)
		if _, err := m.Accept(t.Context(), yes); !errors.Is(err, ErrHostKey) {
			t.Errorf("%s: accepted: %v", name, err)
		}
		if b, err := os.ReadFile(file); err != nil || string(b) != text {
			t.Errorf("%s: the file now holds %q, %v", name, b, err)
		}
	}
	if got := len(s.Sessions()); got != 0 && strings.Contains(s.Log(), "Accepted publickey") {
		t.Error("a user key was offered to an unverified host")
	}
}

// A host has several types of key. The known type must be requested, or the key would appear changed.
func TestIntegrationKnownHostKeyTypeIsRequested(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	private, public := ecdsaKey(t)
	second := sshtest.Write(t, filepath.Join(dir, "ecdsa"), private, public, "")
	s := sshtest.Start(t, "HostKey "+filepath.Join(dir, "ecdsa"))
	o := optionsFor(s, t.TempDir())
	o.KnownHosts = []string{filepath.Join(dir, "absent"), filepath.Join(dir, "known_hosts")}
	for _, k := range []ssh.PublicKey{second, s.HostKey} {
		if err := os.WriteFile(o.KnownHosts[1], []byte(knownhosts.Line([]string{s.Address()}, k)+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := start(t, newTransport(t, o)); err != nil {
			t.Errorf("known by its %s key: %v", k.Type(), err)
		}
	}
}

func TestAppendKnownHostKeepsExistingLines(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "known_hosts")
	key := sshtest.WriteKey(t, filepath.Join(dir, "k"), "")
	if err := os.WriteFile(file, []byte("# mine, without an end"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i := range 2 {
		if err := appendKnownHost(file, &HostKeyError{Address: fmt.Sprintf("10.0.0.%d:22", i), key: key}); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(file)
	lines := strings.Split(string(b), "\n")
	if err != nil || len(lines) != 4 || lines[0] != "# mine, without an end" || !strings.HasPrefix(lines[2], "10.0.0.1 ssh-ed25519 ") {
		t.Errorf("%q, %v", lines, err)
	}
}

func TestBrokenKnownHostsFileIsNamed(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "known_hosts")
	if err := os.WriteFile(file, []byte("\n@revoked x y z\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := newHostKeyChecker("cp-1", "10.0.0.1:22", []string{file})
	checkError(t, "a revocation that cannot be read", err, nil, file+":2")
}

func TestOtherInvalidLinesAreSkipped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, own, other := filepath.Join(dir, "known_hosts"), sshtest.WriteKey(t, dir+"/own", ""), sshtest.WriteKey(t, dir+"/other", "")
	if err := os.WriteFile(file, append([]byte("half a\nold 1024 35 1234567\n10.0.0.1 "), ssh.MarshalAuthorizedKey(own)...), 0o600); err != nil {
		t.Fatal(err)
	}
	j, err := newHostKeyChecker("cp-1", "10.0.0.1:22", []string{file})
	if err != nil {
		t.Fatal(err)
	}
	if err := j.callback("10.0.0.1:22", &net.TCPAddr{}, own); err != nil {
		t.Error(err)
	}
	checkError(t, "another key", j.callback("10.0.0.1:22", &net.TCPAddr{}, other), nil, file+":3")
}

func TestCancelledWhileConnecting(t *testing.T) {
	t.Parallel()
	l := listen(t, nil)
	m := newTransport(t, Options{Route: sshconfig.Route{Address: l}, KnownHosts: []string{"/none"}, Limits: Limits{Connect: time10}})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { _, err := m.Start(ctx, "host", "digest"); done <- err }()
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
}
