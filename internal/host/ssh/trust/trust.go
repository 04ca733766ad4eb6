// Package trust is what the keys and certificates of SSH prove: of a machine, by
// the files of known hosts; of a user, by the certificate beside his key. It reads
// files and talks to nobody.
package trust

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Hosts are the host keys, and the CAs of host certificates, that files of known
// hosts list.
type Hosts struct {
	check ssh.HostKeyCallback
	cas   map[string]bool // "FILE:LINE" of the lines that name a CA
}

// Read reads files of known hosts; they have to exist.
func Read(files ...string) (*Hosts, error) {
	check, err := knownhosts.New(files...)
	if err != nil {
		if lenient, again := readLeniently(files); again == nil {
			check, err = lenient, nil
		}
	}
	if err != nil {
		return nil, i18n.Errorf("read known host keys: %w", err)
	}
	h := &Hosts{check: check, cas: map[string]bool{}}
	for _, name := range files {
		if err := h.mark(name); err != nil {
			return nil, i18n.Errorf("read known host keys: %w", err)
		}
	}
	return h, nil
}

// mark notes the lines of CAs: package knownhosts does not tell them from those of
// host keys.
func (h *Hosts) mark(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for n := 1; lines.Scan(); n++ {
		if strings.HasPrefix(strings.TrimSpace(lines.Text()), "@cert-authority") {
			h.cas[fmt.Sprintf("%s:%d", name, n)] = true
		}
	}
	return lines.Err()
}

func (h *Hosts) isCA(k knownhosts.KnownKey) bool {
	return h.cas[fmt.Sprintf("%s:%d", k.Filename, k.Line)]
}

// UncertifiedError is a host certificate that does not count, of a key that is not
// known by itself either.
type UncertifiedError struct {
	Why error // what is wrong with the certificate
	Err error // what the plain key is
}

// Error says both.
func (e *UncertifiedError) Error() string { return fmt.Sprintf("%v; %v", e.Why, e.Err) }

// Unwrap gives what the plain key is.
func (e *UncertifiedError) Unwrap() error { return e.Err }

// Check judges what a machine has shown, as ssh does: a certificate by the CAs that
// are known for the address, and where that fails its plain key. What comes back is
// knownhosts' RevokedError, or its KeyError with the host keys that are known
// instead: none for a machine that is not known.
func (h *Hosts) Check(address string, remote net.Addr, key ssh.PublicKey) error {
	cert, certified := key.(*ssh.Certificate)
	why := h.find(address, remote, key)
	if why == nil || !certified {
		return h.keysOnly(why)
	}
	for _, part := range []ssh.PublicKey{cert.SignatureKey, cert.Key} {
		var revoked *knownhosts.RevokedError
		if errors.As(h.check(address, remote, part), &revoked) {
			return revoked
		}
	}
	plain := h.keysOnly(h.find(address, remote, cert.Key))
	if plain == nil {
		return nil
	}
	return &UncertifiedError{Why: why, Err: plain}
}

// find looks for an address, and like ssh then for the host without its port: most
// lines of CAs name none.
func (h *Hosts) find(address string, remote net.Addr, key ssh.PublicKey) error {
	err := h.check(address, remote, key)
	var revoked *knownhosts.RevokedError
	if err == nil || errors.As(err, &revoked) {
		return err
	}
	usual, other := withoutPort(address)
	if !other {
		return err
	}
	atUsual := h.check(usual, remote, key)
	if atUsual == nil {
		return nil
	}
	if _, certified := key.(*ssh.Certificate); certified {
		if cas, _ := h.known(address); !cas {
			return atUsual // of the CA that is known, if one is
		}
	}
	return err
}

func withoutPort(address string) (usual string, other bool) {
	host, port, err := net.SplitHostPort(address)
	return net.JoinHostPort(host, "22"), err == nil && port != "22"
}

// keysOnly takes CAs out of the keys that a machine might have shown instead.
func (h *Hosts) keysOnly(err error) error {
	var other *knownhosts.KeyError
	if !errors.As(err, &other) {
		return err
	}
	return &knownhosts.KeyError{Want: slices.DeleteFunc(slices.Clone(other.Want), h.isCA)}
}

// Algorithms are what to ask a machine for. It has keys of several kinds, and has to
// show the one that can be compared: a certificate where a CA is known for it, else
// the kinds that are known. A machine that is not known is asked for a plain key,
// which a person can compare.
func (h *Hosts) Algorithms(address string) []string {
	cas, kinds := h.known(address)
	if usual, other := withoutPort(address); other {
		more, plain := h.known(usual)
		cas = cas || more
		if len(kinds) == 0 {
			kinds = plain
		}
	}
	if len(kinds) == 0 {
		kinds = []string{ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
	}
	if !cas {
		return kinds
	}
	return append([]string{ssh.CertAlgoED25519v01, ssh.CertAlgoECDSA256v01, ssh.CertAlgoECDSA384v01, ssh.CertAlgoECDSA521v01,
		ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01}, kinds...)
}

// known tells whether a CA is known for an address, and the kinds of plain keys.
func (h *Hosts) known(address string) (cas bool, kinds []string) {
	var missing *knownhosts.KeyError
	// A key that nobody has gets all the known ones named.
	if err := h.check(address, &net.TCPAddr{}, noKey{}); !errors.As(err, &missing) {
		return false, nil
	}
	for _, k := range missing.Want {
		algorithms := []string{k.Key.Type()}
		switch {
		case h.isCA(k):
			cas = true
			continue
		case k.Key.Type() == ssh.KeyAlgoRSA:
			algorithms = []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
		}
		for _, a := range algorithms {
			if !slices.Contains(kinds, a) {
				kinds = append(kinds, a)
			}
		}
	}
	return cas, kinds
}

// Plain gives the key that a certificate is of; any other key as it is.
func Plain(key ssh.PublicKey) ssh.PublicKey {
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert.Key
	}
	return key
}

// noKey is a public key that no machine has.
type noKey struct{}

func (noKey) Type() string                        { return "none" }
func (noKey) Marshal() []byte                     { return nil }
func (noKey) Verify([]byte, *ssh.Signature) error { return i18n.Errorf("no key") }
