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

// hostKeyChecker verifies the host key in one handshake.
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
	var there []string
	for _, f := range files {
		switch _, err := os.Stat(f); {
		case err == nil:
			there = append(there, f)
		case !errors.Is(err, fs.ErrNotExist):
			return nil, i18n.Errorf("read known host keys: %w", err)
		}
	}
	hosts, err := trust.Read(there...)
	if err != nil {
		return nil, withHint(err, "fix that line, or set knownHosts to another file")
	}
	return &hostKeyChecker{host: host, address: address, addTo: files[0], hosts: hosts}, nil
}

// callback is the ssh.HostKeyCallback. The check cannot be disabled.
func (j *hostKeyChecker) callback(address string, remote net.Addr, key ssh.PublicKey) error {
	err := j.hosts.Check(address, remote, key)
	if err == nil {
		return nil
	}
	j.refused = j.refuse(address, key, err)
	return j.refused
}

func (j *hostKeyChecker) refuse(knownAs string, key ssh.PublicKey, err error) error {
	key = trust.Plain(key)
	e := &HostKeyError{Host: j.host, Address: j.address, Type: key.Type(), Fingerprint: ssh.FingerprintSHA256(key), key: key, knownAs: knownAs, addTo: j.addTo}
	var bare *trust.UncertifiedError
	if errors.As(err, &bare) {
		e.Certificate = i18n.ErrorText(bare.Why)
	}
	var other *knownhosts.KeyError
	var revoked *knownhosts.RevokedError
	switch {
	case errors.As(err, &revoked):
		e.Revoked, e.File, e.Line = true, revoked.Revoked.Filename, revoked.Revoked.Line
	case errors.As(err, &other) && len(other.Want) > 0:
		e.File, e.Line = other.Want[0].Filename, other.Want[0].Line
		for _, w := range other.Want { // prefer the line with the same key type
			if w.Key.Type() == key.Type() {
				e.File, e.Line = w.Filename, w.Line
				break
			}
		}
	case errors.As(err, &other):
	default:
		return i18n.Errorf("%w: %s: %w", ErrHostKey, j.address, err)
	}
	return e
}
