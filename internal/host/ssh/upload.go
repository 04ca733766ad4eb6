package ssh

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// binDir returns the directory on the host that holds the binaries.
func (o Options) binDir() string { return path.Join(o.StateDir, "bin") }

// upload ensures that the host has an intact copy of the binary.
func (o Options) upload(ctx context.Context, c *conn) (Upload, error) {
	if o.Binary == nil || !path.IsAbs(o.StateDir) {
		return Upload{}, i18n.Errorf("%w: a binary and an absolute state directory are required", ErrUpload)
	}
	sha, size, err := o.Binary.digest()
	if err != nil {
		return Upload{}, err
	}
	name := "salvor-" + sha[:12]
	p := Upload{Path: path.Join(o.binDir(), name), SHA256: sha, Size: size}
	w, err := o.startScript(ctx, c, uploadScript, o.binDir(), name, sha, rand.Text()[:8])
	if err != nil {
		return p, err
	}
	err = w.finish(w.upload(o, &p))
	if err == nil && p.Codec != "" {
		err = o.verify(ctx, c, p)
	}
	return p, err
}

// verify runs the uploaded binary to print its own digest. This also proves that the host can
// execute it from that path.
func (o Options) verify(ctx context.Context, c *conn, p Upload) error {
	got, err := c.output(ctx, o, o.privileged(p.Path, "host", "digest"))
	switch {
	case err != nil && (strings.Contains(err.Error(), "ermission denied")):
		return withHint(i18n.Errorf("%w: cannot execute %s: %w", ErrUpload, p.Path, err),
			"the file system may be mounted noexec; set stateDir to a directory on another file system")
	case err != nil:
		return i18n.Errorf("%w: run %s: %w", ErrUpload, p.Path, err)
	case got != p.SHA256:
		return i18n.Errorf("%w: %s reports the digest %.80q, want %s", ErrUpload, p.Path, got, p.SHA256)
	}
	return nil
}

// Remove removes every version of the salvor binary from the host, and leaves the rest of the state
// directory alone. Running sessions continue, and the next session uploads the binary again.
func (t *Transport) Remove(ctx context.Context) error {
	err := t.remove(ctx)
	if isSessionLimit(err) { // the connection has been retired; retry on a new one
		err = t.remove(ctx)
	}
	if err != nil {
		return i18n.Errorf("%s: remove the salvor binary: %w", t, err)
	}
	return nil
}

func (t *Transport) remove(ctx context.Context) error {
	c, err := t.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { <-t.setupLock }()
	defer t.release(c)
	w, err := t.opts.startScript(ctx, c, removeScript, t.opts.binDir())
	if isSessionLimit(err) {
		t.retire(c)
	}
	if err != nil {
		return err
	}
	_, err = w.expect("removed")
	if err = w.finish(err); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range t.all {
		u.path = ""
	}
	return nil
}

// upload is the coordinator's side of uploadScript.
func (w *scriptSession) upload(o Options, p *Upload) error {
	if err := w.checkPlatform(); err != nil {
		return err
	}
	have, err := w.expect("have")
	if err != nil {
		return err
	}
	state := strings.Join(have, " ")
	if state == "good" {
		return nil
	}
	p.Replaced = state == "bad"
	if err := w.writeLine("go"); err != nil {
		return err
	}
	if err := w.checkFreeSpace(p.Size); err != nil {
		return err
	}
	if err := w.negotiateResume(o.Binary, p); err != nil {
		return err
	}
	packed, err := o.Binary.pack(p.Codec, p.Resumed)
	if err != nil {
		return err
	}
	if err := w.send(packed, p); err != nil {
		return err
	}
	placed, err := w.expect("placed")
	if err == nil && strings.Join(placed, " ") != p.SHA256 {
		err = i18n.Errorf("the host reported the wrong digest %q", placed)
	}
	return err
}

// negotiateResume reads the codec and the state of any partial upload, and tells the script whether
// to keep the partial file.
func (w *scriptSession) negotiateResume(b *Binary, p *Upload) error {
	part, err := w.expect("part")
	if err != nil {
		return err
	}
	codec, err := w.expect("codec")
	if err != nil {
		return err
	}
	p.Codec = strings.Join(codec, " ")
	if len(part) == 2 {
		n, err := strconv.ParseInt(part[0], 10, 64)
		if err == nil && n > 0 && n <= p.Size {
			sha, _, err := b.prefixDigest(n)
			if err != nil {
				return err
			}
			if sha == part[1] {
				p.Resumed = n
				return w.writeLine("keep")
			}
		}
	}
	return w.writeLine("anew")
}

// send sends the compressed bytes and closes standard input.
func (w *scriptSession) send(packed []byte, p *Upload) error {
	for len(packed) > 0 {
		n, err := w.s.Write(packed[:min(len(packed), 64<<10)])
		p.Sent += int64(n)
		packed = packed[n:]
		w.idleTimer.Reset(w.limit)
		if err != nil {
			// Prefer the host's own error message.
			if _, why := w.expect("placed"); why != nil && !errors.Is(why, io.ErrUnexpectedEOF) {
				return why
			}
			return io.ErrUnexpectedEOF
		}
	}
	w.s.closeStdin()
	return nil
}
