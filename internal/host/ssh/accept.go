package ssh

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Accept records the unknown keys of the host and its jump hosts. It calls ask for each one, and
// appends the approved keys to that host's first known_hosts file. It never accepts a key that
// conflicts with a known one. An error that matches ErrAuth means that the host keys are fine, but
// that authentication failed on the host named in the error.
func (t *Transport) Accept(ctx context.Context, ask func(*HostKeyError) (bool, error)) (accepted []*HostKeyError, err error) {
	for range len(t.opts.Jump) + 2 { // one attempt for each host's key, and one to confirm
		c, err := t.opts.dial(ctx, &t.traffic)
		if err == nil {
			c.close()
			return accepted, nil
		}
		var unknown *HostKeyError
		if !errors.As(err, &unknown) || unknown.Line > 0 || unknown.Revoked { // Line locates a conflicting key
			return accepted, i18n.Errorf("%s: %w", t, err)
		}
		yes, askErr := ask(unknown)
		if askErr != nil {
			return accepted, askErr
		}
		if !yes {
			return accepted, i18n.Errorf("%s: %w", t, err)
		}
		if err := appendKnownHost(unknown.addTo, unknown); err != nil {
			return accepted, err
		}
		accepted = append(accepted, unknown)
	}
	return accepted, i18n.Errorf("%s: %w: the host presents a different key on every connection", t, ErrHostKey)
}

// appendKnownHost appends a key to a known_hosts file. It does not replace the file by renaming,
// because the file may be a symbolic link and ssh also appends to it.
func appendKnownHost(file string, e *HostKeyError) (err error) {
	defer func() {
		if err != nil {
			err = i18n.Errorf("add the host key of %s to %s: %w", e.Address, file, err)
		}
	}()
	if err := durable.MakeDir(filepath.Dir(file)); err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	line := knownhosts.Line([]string{cmp.Or(e.knownAs, e.Address)}, e.key) + "\n"
	end, err := f.Seek(0, io.SeekEnd)
	if err == nil && end > 0 { // the existing last line may lack its newline
		var last [1]byte
		if _, err = f.ReadAt(last[:], end-1); err == nil && last[0] != '\n' {
			line = "\n" + line
		}
	}
	if err == nil {
		_, err = f.WriteString(line)
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(file))
}
