package ssh

import (
	"errors"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Errors that callers check with errors.Is.
var (
	// ErrHostKey indicates that a host's key is unknown, has changed or is revoked.
	ErrHostKey = i18n.Errorf("host key verification failed")
	// ErrAuth indicates that the host accepted none of the offered keys and passwords.
	ErrAuth = i18n.Errorf("SSH authentication failed")
	// ErrDead indicates that the host stopped responding.
	ErrDead = i18n.Errorf("the host stopped responding")
	// ErrSudo indicates that the user cannot run sudo.
	ErrSudo = i18n.Errorf("sudo failed")
	// ErrPlatform indicates that there is no binary for the host's OS or architecture.
	ErrPlatform = i18n.Errorf("unsupported platform")
	// ErrUpload indicates that the binary could not be uploaded, or arrived damaged.
	ErrUpload = i18n.Errorf("cannot install salvor on the host")
)

// hintedError is an error with a hint. The hint is also part of the message, because observed facts
// keep only the message.
type hintedError struct {
	err    error
	advice i18n.Text
}

func (e *hintedError) Text() i18n.Text { return i18n.Textf("%v: %s", e.err, e.advice) }
func (e *hintedError) Error() string   { return e.Text().String() }
func (e *hintedError) Unwrap() error   { return e.err }

func (e *hintedError) Hint() i18n.Text { return e.advice }

func withHint(err error, format string, args ...any) error {
	return &hintedError{err, i18n.Textf(format, args...)}
}

// HostKeyError reports a host key that was rejected.
type HostKeyError struct {
	// Host is the name to pass to "salvor setup known-hosts accept". Address is the host and port that
	// presented the key.
	Host, Address string
	// Type and Fingerprint describe the key, as "ssh-keygen -l" prints them.
	Type, Fingerprint string
	// File and Line locate the conflicting key, or the revocation of this one. Line is 0 if no key is
	// known for the host.
	File    string
	Line    int
	Revoked bool
	// Certificate explains why the host certificate was rejected. It is zero if there was none.
	Certificate i18n.Text

	key ssh.PublicKey
	// knownAs is the name to record the key under, if it is not Address. addTo is the file for that.
	knownAs, addTo string
}

// Text describes the key that the host presented, and what to do about it.
func (e *HostKeyError) Text() i18n.Text {
	key := i18n.Verbatim(e.Type + " " + e.Fingerprint)
	if !e.Certificate.IsZero() {
		key = i18n.Textf("%s (its certificate was rejected: %s)", key, e.Certificate)
	}
	switch {
	case e.Revoked:
		return i18n.Textf("%s presented the host key %s, which is revoked at %s:%d: %s", e.Address, key, e.File, e.Line, e.Hint())
	case e.Line > 0:
		return i18n.Textf("%s presented the host key %s, which does not match the known key at %s:%d: %s", e.Address, key, e.File, e.Line, e.Hint())
	}
	return i18n.Textf("%s presented the host key %s, which is not known: %s", e.Address, key, e.Hint())
}

// Error returns Text in English.
func (e *HostKeyError) Error() string { return e.Text().String() }

// Hint tells the operator what to do.
func (e *HostKeyError) Hint() i18n.Text {
	switch {
	case e.Revoked:
		return i18n.Textf("nothing was sent; generate a new host key on the host")
	case e.Line > 0:
		return i18n.Textf("nothing was sent; either the host was reinstalled or this is a man-in-the-middle attack: "+
			"find out which, and only then delete that line and run `salvor setup known-hosts accept %s`", e.Host)
	}
	return i18n.Textf("compare it with the output of `ssh-keygen -lf /etc/ssh/ssh_host_%s_key.pub` on the host, then run `salvor setup known-hosts accept %s`",
		keyFileType(e.Type), e.Host)
}

// Unwrap returns ErrHostKey.
func (e *HostKeyError) Unwrap() error { return ErrHostKey }

// keyFileType returns the key type as it appears in the name of a host key file, or "*" if it is unknown.
func keyFileType(keyType string) string {
	for _, k := range []string{"ed25519", "ecdsa", "rsa"} {
		if strings.Contains(keyType, k) {
			return k
		}
	}
	return "*"
}

// exitError converts a session's exit status to an error with the same wording as os/exec.
// connErr is why the connection ended, if it did. It explains a missing status.
func exitError(err error, connErr error) error {
	var exit *ssh.ExitError
	var missing *ssh.ExitMissingError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &exit) && exit.Signal() == "KILL":
		return i18n.Errorf("signal: killed")
	case errors.As(err, &exit) && exit.Signal() != "":
		return i18n.Verbatim("signal: " + exit.Signal()).Err()
	case errors.As(err, &exit):
		return i18n.Errorf("exit status %d", exit.ExitStatus())
	case errors.As(err, &missing) && connErr != nil:
		return connErr
	case errors.As(err, &missing):
		return i18n.Errorf("the session ended without an exit status")
	}
	return err
}

// withStderr adds a command's standard error to err, with a hint if it shows that sudo failed.
func (o Options) withStderr(err error, stderr string) error {
	switch {
	case err == nil:
		return nil
	case o.Sudo && strings.Contains(stderr, "sudo:"):
		return o.sudoError(i18n.Verbatim(strconv.Quote(stderr)).Err())
	case stderr != "" && !strings.Contains(err.Error(), stderr):
		return i18n.Errorf("%w: output: %q", err, stderr)
	}
	return err
}
