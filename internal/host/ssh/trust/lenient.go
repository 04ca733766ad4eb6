package trust

import (
	"bytes"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// readLeniently skips lines that cannot be parsed, as ssh does. Old files can contain SSH 1 keys and
// truncated lines. Package knownhosts reads only files, so it is given cleaned temporary copies.
func readLeniently(files []string) (ssh.HostKeyCallback, error) {
	dir, err := os.MkdirTemp("", "salvor-known-hosts-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	var copies []string
	original := map[string]string{}
	for i, name := range files {
		b, err := os.ReadFile(name)
		to := filepath.Join(dir, strconv.Itoa(i))
		if err := errors.Join(err, os.WriteFile(to, blankInvalidLines(b), 0o600)); err != nil {
			return nil, err
		}
		copies, original[to] = append(copies, to), name
	}
	check, err := knownhosts.New(copies...)
	return func(address string, remote net.Addr, key ssh.PublicKey) error {
		return withOriginalNames(check(address, remote, key), original)
	}, err
}

// blankInvalidLines blanks the lines that cannot be parsed. An invalid @revoked line is kept, so
// that it remains an error.
func blankInvalidLines(b []byte) (out []byte) {
	for line := range bytes.Lines(b) {
		if _, _, _, _, _, err := ssh.ParseKnownHosts(line); err != nil && !bytes.Contains(line, []byte("@revoked")) {
			line = []byte("\n")
		}
		out = append(out, line...)
	}
	return out
}

// withOriginalNames replaces the names of the temporary copies in err with the original file names.
func withOriginalNames(err error, original map[string]string) error {
	var mismatch *knownhosts.KeyError
	var revoked *knownhosts.RevokedError
	switch {
	case errors.As(err, &mismatch):
		named := &knownhosts.KeyError{}
		for _, k := range mismatch.Want {
			k.Filename = original[k.Filename]
			named.Want = append(named.Want, k)
		}
		return named
	case errors.As(err, &revoked):
		k := revoked.Revoked
		k.Filename = original[k.Filename]
		return &knownhosts.RevokedError{Revoked: k}
	}
	return err
}
