package transport

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Relay copies a file, or all regular files directly in a directory, from one host to another. The
// data passes through this process but is not stored here. The destination appears atomically and
// durably under its final name, and the next attempt resumes an interrupted one. If the destination
// already exists, Relay succeeds if the content is the same and returns ErrExists otherwise.
// Missing parent directories are created with mode 0700. Files keep their permission bits, but not
// their owner.
//
// Relay returns the hexadecimal SHA-256 of the content and its size in bytes. For a directory, it
// returns the SHA-256 of the "<digest>  <name>\n" lines of its files, sorted by name as sha256sum
// prints them, and their total size. If progress is not nil, it receives the count of uncompressed
// bytes, with the current file's name as the note.
func Relay(ctx context.Context, from *Client, path string, to *Client, toPath string, progress func(Progress)) (sha string, n int64, err error) {
	t, err := relay(ctx, from.location(path), to.location(toPath), min(from.idleTimeout(), to.idleTimeout()), progress)
	if err != nil {
		return "", 0, err
	}
	sha, n = t.sum()
	return sha, n, nil
}

// Fetch copies a file or directory from the host to the coordinator, as Relay does.
func (c *Client) Fetch(ctx context.Context, remotePath, localPath string, progress func(Progress)) error {
	_, err := relay(ctx, c.location(remotePath), localLocation(localPath), c.idleTimeout(), progress)
	return err
}

// Put copies a file or directory from the coordinator to the host, as Relay does.
func (c *Client) Put(ctx context.Context, localPath, remotePath string, progress func(Progress)) error {
	_, err := relay(ctx, localLocation(localPath), c.location(remotePath), c.idleTimeout(), progress)
	return err
}

func (c *Client) idleTimeout() time.Duration { return cmp.Or(c.opts.IdleTimeout, time.Minute) }

// location is the source or the destination of a transfer.
type location struct {
	host      string
	transport Transport
	path      string
}

func (c *Client) location(path string) location { return location{c.host, c.transport, path} }

func localLocation(path string) location {
	return location{"coordinator", Local{Run: Command{}.Run}, path}
}

// relaySession is the session with the sender or the receiver of a transfer.
type relaySession struct {
	location
	role   string // "send" or "receive"
	stream Stream
	r      *frameReader
	w      *frameWriter
	watch  *watchdog
}

func (p location) start(ctx context.Context, role string, watch *watchdog) (*relaySession, error) {
	s, err := p.transport.Start(ctx, "host", role, "--", p.path)
	if err != nil {
		return nil, i18n.Errorf("%s %s on %s: %w", role, p.path, p.host, err)
	}
	return &relaySession{location: p, role: role, stream: s, r: newFrameReader(s), w: &frameWriter{w: s}, watch: watch}, nil
}

// broken stops the watchdog and returns an error that explains why the session failed.
func (s *relaySession) broken(err error) error {
	s.watch.stop()
	var remote *RemoteError
	if errors.As(err, &remote) {
		return err
	}
	return brokenSessionError(s.host, s.role+" "+s.path, s.stream, err)
}

// next returns the next frame. It skips keepalive frames and converts an error frame to an error.
// Every frame resets the watchdog.
func (s *relaySession) next() (frame, error) {
	for {
		f, err := s.r.next()
		if err != nil {
			return f, s.broken(err)
		}
		s.watch.touch()
		switch f.kind {
		case frameAlive:
			continue
		case frameError:
			var failure fault
			if err := f.decode(&failure); err != nil {
				return f, s.broken(err)
			}
			return f, failure.remoteError(s.host, s.role+" "+s.path)
		}
		return f, nil
	}
}

// nextOf reads a frame of the given kind and decodes it into v.
func (s *relaySession) nextOf(kind frameType, v any) (frame, error) {
	f, err := s.next()
	if err != nil {
		return f, err
	}
	if err := f.decodeAs(kind, v); err != nil {
		return f, s.broken(err)
	}
	return f, nil
}

// relay connects a sender session to a receiver session. It fails if neither makes progress for idle.
func relay(ctx context.Context, from, to location, idle time.Duration, progress func(Progress)) (*transfer, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch := newWatchdog(idle, func() {
		cancel(i18n.Errorf("copy %s from %s to %s on %s: %w: %s", from.path, from.host, to.path, to.host, ErrIdle, idle))
	})
	defer watch.stop()
	src, err := from.start(ctx, "send", watch)
	if err != nil {
		return nil, err
	}
	defer src.stream.Close()
	dst, err := to.start(ctx, "receive", watch)
	if err != nil {
		return nil, err
	}
	defer dst.stream.Close()
	// Closing the streams unblocks reads and writes, even if the remote sides hang.
	stop := context.AfterFunc(ctx, func() {
		go func() { _ = src.stream.Close() }()
		_ = dst.stream.Close()
	})
	defer stop()

	if progress == nil {
		progress = func(Progress) {}
	}
	t := transfer{src: src, dst: dst, progress: progress, stop: cancel}
	err = t.run()
	if cause := context.Cause(ctx); err != nil && cause != nil {
		if errors.Is(cause, ErrIdle) {
			return nil, cause
		}
		return nil, i18n.Errorf("copy %s from %s to %s on %s: %w", from.path, from.host, to.path, to.host, cause)
	}
	if err != nil {
		return nil, err
	}
	return &t, nil
}

type transfer struct {
	src, dst    *relaySession
	progress    func(Progress)
	stop        context.CancelCauseFunc
	totalBytes  int64
	doneBytes   int64
	isDir       bool
	currentFile string
	sent        []fileDigest
}

type receiveResult struct {
	stored stored
	err    error
}

// run forwards the receiver's offer to the sender, and then the sender's frames to the receiver. It
// checks that the receiver stored what was sent.
func (t *transfer) run() error {
	var o offer
	f, err := t.dst.nextOf(frameOffer, &o)
	if err != nil {
		return err
	}
	if err := t.src.w.write(f.kind, f.payload); err != nil {
		if _, why := t.src.next(); why != nil {
			return why // prefer the sender's own error
		}
		return t.src.broken(err)
	}
	results := make(chan receiveResult, 1)
	go func() {
		var v receiveResult
		_, v.err = t.dst.nextOf(frameStored, &v.stored)
		if v.err != nil {
			t.stop(v.err) // ends the transfer even if the sender is stalled
		}
		results <- v
	}()
	for ended := false; !ended; {
		f, err := t.src.next()
		if err != nil {
			return err
		}
		if ended, err = t.track(f); err != nil {
			return t.src.broken(err)
		}
		if err := t.dst.w.write(f.kind, f.payload); err != nil {
			if v := <-results; v.err != nil {
				return v.err
			}
			return t.dst.broken(err)
		}
		t.src.watch.touch()
	}
	v := <-results
	if v.err != nil {
		return v.err
	}
	if !slices.Equal(v.stored.Files, t.sent) {
		return t.dst.broken(i18n.Errorf("the receiver stored %v, but %v was sent", v.stored.Files, t.sent))
	}
	return nil
}

// track updates the progress from a relayed frame, and reports whether it was the last frame.
func (t *transfer) track(f frame) (ended bool, err error) {
	switch f.kind {
	case frameStart:
		var s start
		err = f.decode(&s)
		t.totalBytes, t.isDir = s.Bytes, s.Dir
	case frameHeader:
		var h header
		err = f.decode(&h)
		t.currentFile, t.doneBytes = h.Name, t.doneBytes+h.From
	case frameData, frameFast:
		var n int64
		n, err = f.uncompressedSize()
		t.doneBytes += n
	case frameRaw:
		t.doneBytes += int64(len(f.payload))
	case frameTrailer:
		var h fileDigest
		err = f.decode(&h)
		t.sent = append(t.sent, h)
	case frameEnd:
		return true, nil
	default:
		err = i18n.Errorf("unexpected frame %q from the sender", f.kind)
	}
	if err == nil {
		t.progress(Progress{Done: t.doneBytes, Total: t.totalBytes, Unit: Bytes, Note: t.currentFile})
	}
	return false, err
}

// sum returns the digest and the size of the whole transfer.
func (t *transfer) sum() (sha string, n int64) {
	if !t.isDir && len(t.sent) == 1 {
		return t.sent[0].SHA256, t.sent[0].Size
	}
	h := sha256.New()
	for _, f := range t.sent { // sorted by name, as os.ReadDir returns them
		fmt.Fprintf(h, "%s  %s\n", f.SHA256, f.Name)
		n += f.Size
	}
	return hexSum(h), n
}
