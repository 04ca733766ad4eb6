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

// runOrUploadIn starts the binary with args if dir has an intact copy. Otherwise it installs the
// binary and returns no stream. The caller keeps its own hold on the connection in both cases.
func (t *Transport) runOrUploadIn(ctx context.Context, c *conn, dir string, args []string) (*commandStream, Upload, error) {
	o := t.opts
	o.Binary = t.binary()
	if o.Binary == nil || !path.IsAbs(o.StateDir) {
		return nil, Upload{}, i18n.Errorf("%w: a binary and an absolute state directory are required", ErrUpload)
	}
	sha, size, err := o.Binary.digest()
	if err != nil {
		return nil, Upload{}, err
	}
	name := "salvor-" + sha[:12]
	result := Upload{Path: path.Join(dir, name), SHA256: sha, Size: size}
	args = append([]string{dir, name, sha, rand.Text()[:8], strconv.FormatInt(size, 10), strings.Join(o.SpareDirs, " ")}, args...)
	release := t.hold(c)
	session, err := o.startScript(ctx, c, release, runScript, args...)
	if err != nil {
		release()
		return nil, result, err
	}
	err = session.upload(o, &result)
	if err == nil && result.Codec == "" { // without a codec, the host already had the binary
		t.makeKillable(ctx, session.stream)
		return session.handOver(), result, nil
	}
	if err := session.finish(err); err != nil {
		return nil, result, err
	}
	return nil, result, o.verify(ctx, c, result)
}

// verify runs the uploaded binary to print its own digest. This also proves that the host can
// execute it from that path.
func (o Options) verify(ctx context.Context, c *conn, uploaded Upload) error {
	got, err := c.output(ctx, o, c.asRoot(o, uploaded.Path, "host", "digest"))
	switch {
	case err != nil && strings.Contains(err.Error(), "ermission denied"): // shells differ in the case of the P
		return unusableDirError{i18n.Errorf("%w: cannot execute %s: %w", ErrUpload, uploaded.Path, err)}
	case err != nil:
		return i18n.Errorf("%w: run %s: %w", ErrUpload, uploaded.Path, err)
	case got != uploaded.SHA256:
		return i18n.Errorf("%w: %s reports the digest %.80q, want %s", ErrUpload, uploaded.Path, got, uploaded.SHA256)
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
	session, err := t.opts.startScript(ctx, c, func() {}, removeScript, t.opts.binDir(), strings.Join(t.opts.SpareDirs, " "))
	if isSessionLimit(err) {
		t.retire(c)
	}
	if err != nil {
		return err
	}
	_, err = session.expect("removed")
	if err = session.finish(err); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range t.conns {
		u.path = ""
	}
	return nil
}

// upload is the coordinator's side of uploadScript.
func (s *scriptSession) upload(o Options, result *Upload) error {
	if err := s.checkPlatform(o.Binary); err != nil {
		return err
	}
	have, err := s.expect("have")
	if err != nil {
		return err
	}
	state := strings.Join(have, " ")
	if state == "good" {
		return nil
	}
	result.Replaced = state == "bad"
	if err := s.writeLine("go"); err != nil {
		return err
	}
	if err := s.checkFreeSpace(path.Dir(result.Path), result.Size); err != nil {
		return err
	}
	if err := s.negotiateResume(o.Binary, result); err != nil {
		return err
	}
	if err := s.sendChunks(o, result); err != nil {
		return err
	}
	s.stream.closeStdin()
	placed, err := s.expect("placed")
	if err == nil && strings.Join(placed, " ") != result.SHA256 {
		err = i18n.Errorf("the host reported the wrong digest %q", placed)
	}
	return err
}

// negotiateResume reads the codec and the state of any partial upload, and tells the script whether
// to keep the partial file.
func (s *scriptSession) negotiateResume(b *Binary, result *Upload) error {
	part, err := s.expect("part")
	if err != nil {
		return err
	}
	codec, err := s.expect("codec")
	if err != nil {
		return err
	}
	result.Codec = strings.Join(codec, " ")
	if len(part) == 2 { // the size and SHA-256 of the partial file
		n, err := strconv.ParseInt(part[0], 10, 64)
		if err == nil && n > 0 && n <= result.Size {
			sha := result.SHA256
			if n < result.Size {
				sha, _, err = b.prefixDigest(n)
			}
			if err != nil {
				return err
			}
			if sha == part[1] {
				result.Resumed = n
				return s.writeLine("keep")
			}
		}
	}
	return s.writeLine("anew")
}

// sendChunks sends the part of the binary that the host lacks.
func (s *scriptSession) sendChunks(o Options, result *Upload) error {
	progress, done := o.Uploading, int64(0)
	if progress == nil {
		progress = func(int64, int64) {}
	}
	defer func() { progress(done, done) }()
	for offset := result.Resumed; offset < result.Size; offset = chunkEnd(offset) {
		packed, err := o.Binary.pack(result.Codec, offset)
		if err != nil {
			return err
		}
		end := min(chunkEnd(offset), result.Size)
		err = s.send(packed, result, func(left int) {
			done = end - result.Resumed - (end-offset)*int64(left)/int64(len(packed))
			progress(done, result.Size-result.Resumed)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// send sends one compressed chunk, and reports how much of it is left.
func (s *scriptSession) send(packed []byte, result *Upload, report func(left int)) error {
	for len(packed) > 0 {
		n, err := s.stream.Write(packed[:min(len(packed), 64<<10)])
		result.Sent += int64(n)
		packed = packed[n:]
		s.idleTimer.Reset(s.idleLimit)
		if err != nil {
			// Prefer the host's own error message.
			if _, why := s.expect("placed"); why != nil && !errors.Is(why, io.ErrUnexpectedEOF) {
				return why
			}
			return io.ErrUnexpectedEOF
		}
		report(len(packed))
	}
	return nil
}
