// Package trust verifies SSH host keys and certificates against known_hosts files, and finds the
// certificates that belong to a user's key. It reads files but opens no connections.
package trust

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Hosts holds the host keys and the certificate authorities listed in known_hosts files.
type Hosts struct {
	check   ssh.HostKeyCallback
	caLines map[string]bool // "FILE:LINE" of each @cert-authority line
}

// parse skips invalid lines, as ssh does, because old files can contain SSH 1 keys and truncated lines.
func parse(files []string, contents [][]byte) (_ *Hosts, err error) {
	h := &Hosts{caLines: map[string]bool{}}
	var withKeys []string // package knownhosts rejects a file that has only invalid lines
	for i, name := range files {
		hasKeys, err := h.scan(name, contents[i])
		if err != nil {
			return nil, i18n.Errorf("read known host keys: %w", err)
		}
		if hasKeys {
			withKeys = append(withKeys, name)
		}
	}
	if h.check, err = knownhosts.New(withKeys...); err != nil {
		return nil, i18n.Errorf("read known host keys: %w", err)
	}
	return h, nil
}

// scan records which lines list a CA, which the errors of package knownhosts do not say. It fails on an invalid
// revocation, which that package would skip.
func (h *Hosts) scan(name string, content []byte) (hasKeys bool, _ error) {
	n := 0
	for line := range bytes.Lines(content) {
		n++
		marker, _, _, _, _, err := ssh.ParseKnownHosts(line)
		switch {
		case err != nil && !errors.Is(err, io.EOF) && bytes.Contains(line, []byte("@revoked")): // io.EOF is a comment
			return false, i18n.Errorf("%s:%d: %w", name, n, err)
		case marker == "cert-authority":
			h.caLines[fmt.Sprintf("%s:%d", name, n)] = true
		}
		hasKeys = hasKeys || err == nil
	}
	return hasKeys, nil
}

func (h *Hosts) isCA(k knownhosts.KnownKey) bool {
	return h.caLines[fmt.Sprintf("%s:%d", k.Filename, k.Line)]
}

// UncertifiedError reports a host certificate that was rejected, when its plain key is not trusted
// either.
type UncertifiedError struct {
	Why error // why the certificate was rejected
	Err error // why the plain key was rejected
}

// Text returns both reasons.
func (e *UncertifiedError) Text() i18n.Text { return i18n.Textf("%v; %v", e.Why, e.Err) }

// Error returns Text in English.
func (e *UncertifiedError) Error() string { return e.Text().String() }

// Unwrap returns the error for the plain key.
func (e *UncertifiedError) Unwrap() error { return e.Err }

// Check verifies a host key as ssh does. It checks a certificate against the CAs known for the
// address, and falls back to the certificate's plain key. The error matches knownhosts.RevokedError,
// or knownhosts.KeyError with the expected host keys. That list is empty for an unknown host.
func (h *Hosts) Check(address string, remote net.Addr, key ssh.PublicKey) error {
	cert, certified := key.(*ssh.Certificate)
	keyErr := h.checkAnyPort(address, remote, key)
	if keyErr == nil || !certified {
		return h.withoutCAs(keyErr)
	}
	for _, part := range []ssh.PublicKey{cert.SignatureKey, cert.Key} { // a revoked CA or key rules out the fallback
		var revoked *knownhosts.RevokedError
		if errors.As(h.check(address, remote, part), &revoked) {
			return revoked
		}
	}
	plainErr := h.withoutCAs(h.checkAnyPort(address, remote, cert.Key))
	if plainErr == nil {
		return nil
	}
	return &UncertifiedError{Why: keyErr, Err: plainErr}
}

// checkAnyPort checks key for address. Like ssh, it falls back to the host without its port, because most
// @cert-authority lines have no port.
func (h *Hosts) checkAnyPort(address string, remote net.Addr, key ssh.PublicKey) error {
	err := h.check(address, remote, key)
	var revoked *knownhosts.RevokedError
	if err == nil || errors.As(err, &revoked) {
		return err
	}
	atPort22, hasOtherPort := withDefaultPort(address)
	_, certified := key.(*ssh.Certificate)
	hasCA, algorithms := h.known(address)
	keyChanged := !certified && len(algorithms) > 0 // another key is known for this very port
	if !hasOtherPort || keyChanged {
		return err
	}
	// For a certificate, prefer the error from the CA that is known, if there is one.
	if port22Err := h.check(atPort22, remote, key); port22Err == nil || certified && !hasCA {
		return port22Err
	}
	return err
}

// withDefaultPort returns address with port 22, and reports whether it had another port.
func withDefaultPort(address string) (atPort22 string, hasOtherPort bool) {
	host, port, err := net.SplitHostPort(address)
	return net.JoinHostPort(host, "22"), err == nil && port != "22"
}

// withoutCAs removes the CAs from the expected keys in a knownhosts.KeyError.
func (h *Hosts) withoutCAs(err error) error {
	var mismatch *knownhosts.KeyError
	if !errors.As(err, &mismatch) {
		return err
	}
	return &knownhosts.KeyError{Want: slices.DeleteFunc(slices.Clone(mismatch.Want), h.isCA)}
}

// Algorithms returns the host key algorithms to request. A host has several types of key, and must
// present one that can be verified: a certificate if a CA is known for it, and otherwise a known key
// type. An unknown host is asked for a plain key, whose fingerprint the operator can compare.
func (h *Hosts) Algorithms(address string) []string {
	hasCA, algorithms := h.known(address)
	if atPort22, hasOtherPort := withDefaultPort(address); hasOtherPort {
		port22HasCA, port22Algorithms := h.known(atPort22)
		hasCA = hasCA || port22HasCA
		if len(algorithms) == 0 {
			algorithms = port22Algorithms
		}
	}
	if len(algorithms) == 0 {
		algorithms = []string{ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
	}
	if !hasCA {
		return algorithms
	}
	return append([]string{ssh.CertAlgoED25519v01, ssh.CertAlgoECDSA256v01, ssh.CertAlgoECDSA384v01, ssh.CertAlgoECDSA521v01,
		ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01}, algorithms...)
}

// known reports whether a CA is known for address, and returns the algorithms of its known keys.
func (h *Hosts) known(address string) (hasCA bool, known []string) {
	var mismatch *knownhosts.KeyError
	// Checking a key that matches nothing returns an error that lists all known keys.
	if err := h.check(address, &net.TCPAddr{}, noKey{}); !errors.As(err, &mismatch) {
		return false, nil
	}
	for _, k := range mismatch.Want {
		ofKey := []string{k.Key.Type()}
		switch {
		case h.isCA(k):
			hasCA = true
			continue
		case k.Key.Type() == ssh.KeyAlgoRSA:
			ofKey = []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
		}
		for _, a := range ofKey {
			if !slices.Contains(known, a) {
				known = append(known, a)
			}
		}
	}
	return hasCA, known
}

// Plain returns the key inside a certificate, or key itself if it is not a certificate.
func Plain(key ssh.PublicKey) ssh.PublicKey {
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert.Key
	}
	return key
}

// noKey is a public key that matches no host.
type noKey struct{}

func (noKey) Type() string                        { return "none" }
func (noKey) Marshal() []byte                     { return nil }
func (noKey) Verify([]byte, *ssh.Signature) error { return i18n.Errorf("no key") }
