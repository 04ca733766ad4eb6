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

// judge decides on the host keys of one handshake.
type judge struct {
	machine string
	address string
	hosts   *trust.Hosts
	// refused is why a key was not accepted: x/crypto wraps it out of sight.
	refused error
}

// newJudge reads the known host keys of one address.
func newJudge(machine, address string, files []string) (*judge, error) {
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
		return nil, advise(err, "correct that line, or name another file in knownHosts")
	}
	return &judge{machine: machine, address: address, hosts: hosts}, nil
}

// callback is the handshake's question. There is no way around it.
func (j *judge) callback(address string, remote net.Addr, key ssh.PublicKey) error {
	err := j.hosts.Check(address, remote, key)
	if err == nil {
		return nil
	}
	j.refused = j.refuse(key, err)
	return j.refused
}

func (j *judge) refuse(key ssh.PublicKey, err error) error {
	key = trust.Plain(key)
	e := &HostKeyError{Machine: j.machine, Address: j.address, Type: key.Type(), Fingerprint: ssh.FingerprintSHA256(key), key: key}
	var bare *trust.UncertifiedError
	if errors.As(err, &bare) {
		e.Certificate = bare.Why.Error()
	}
	var other *knownhosts.KeyError
	var revoked *knownhosts.RevokedError
	switch {
	case errors.As(err, &revoked):
		e.Revoked, e.File, e.Line = true, revoked.Revoked.Filename, revoked.Revoked.Line
	case errors.As(err, &other) && len(other.Want) > 0:
		e.File, e.Line = other.Want[0].Filename, other.Want[0].Line
		for _, w := range other.Want { // better: the line of the same kind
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
