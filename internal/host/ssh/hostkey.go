package ssh

import (
	"errors"
	"io/fs"
	"net"
	"os"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh/trust"
)

type hostKeyChecker struct {
	host    string
	address string
	addTo   string // the file that receives accepted keys
	hosts   *trust.Hosts
	// refused is why the key was rejected. It is kept here because x/crypto hides the callback's error.
	refused error
}

// newHostKeyChecker reads the known_hosts files for a connection to address. There must be at
// least one.
func newHostKeyChecker(host, address string, files []string) (*hostKeyChecker, error) {
	var existing []string
	for _, f := range files {
		_, err := os.Stat(f)
		if err == nil {
			existing = append(existing, f)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, i18n.Errorf("read known host keys: %w", err)
		}
	}
	hosts, err := trust.Read(existing...)
	if err != nil {
		return nil, withHint(err, "fix that line, or set knownHosts to another file")
	}
	return &hostKeyChecker{host: host, address: address, addTo: files[0], hosts: hosts}, nil
}

// callback is the ssh.HostKeyCallback. The check cannot be disabled.
func (c *hostKeyChecker) callback(address string, remote net.Addr, key ssh.PublicKey) error {
	if err := c.hosts.Check(address, remote, key); err != nil {
		c.refused = c.describeRefusal(address, key, err)
		return c.refused
	}
	return nil
}

// describeRefusal converts an error from trust.Hosts.Check to a HostKeyError, if the key is unknown,
// changed or revoked.
func (c *hostKeyChecker) describeRefusal(knownAs string, key ssh.PublicKey, err error) error {
	key = trust.Plain(key)
	e := &HostKeyError{Host: c.host, Address: c.address, Type: key.Type(), Fingerprint: ssh.FingerprintSHA256(key), key: key, knownAs: knownAs, addTo: c.addTo}
	var uncertified *trust.UncertifiedError
	if errors.As(err, &uncertified) {
		e.Certificate = i18n.ErrorText(uncertified.Why)
	}
	var mismatch *knownhosts.KeyError
	var revoked *knownhosts.RevokedError
	switch {
	case errors.As(err, &revoked):
		e.Revoked, e.File, e.Line = true, revoked.Revoked.Filename, revoked.Revoked.Line
	case errors.As(err, &mismatch) && len(mismatch.Want) > 0:
		e.File, e.Line = mismatch.Want[0].Filename, mismatch.Want[0].Line
		for _, w := range mismatch.Want { // prefer the line with the same key type
			if w.Key.Type() == key.Type() {
				e.File, e.Line = w.Filename, w.Line
				break
			}
		}
	case errors.As(err, &mismatch): // no key is known for the host
	default:
		return i18n.Errorf("%w: %s: %w", ErrHostKey, c.address, err)
	}
	return e
}
