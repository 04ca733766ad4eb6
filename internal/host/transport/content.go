package transport

import (
	"context"
	"io"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Content is a file that is generated while it is sent, without being stored on the coordinator.
type Content struct {
	// Size and SHA256 (hexadecimal) must be known in advance. The receiver verifies what it stores
	// against them.
	Size   int64
	SHA256 string
	// Open starts the stream. If the stream is an io.WriterTo, its WriteTo method is used. Open is
	// not called if the host already has the file.
	Open func(ctx context.Context) (io.ReadCloser, error)

	keepalive time.Duration // how often to send a keepalive while the source produces no data
}

// PutContent writes content to a file on the host, with mode 0600. The file appears atomically and
// durably under its final name. If it already exists, PutContent succeeds if the content is the same
// and returns ErrExists otherwise. An interrupted transfer restarts from the beginning, because a
// stream cannot seek. Progress is reported as in Relay.
func (c *Client) PutContent(ctx context.Context, from Content, remotePath string, progress func(Progress)) error {
	from.keepalive = min(keepaliveInterval, c.idleTimeout()/4)
	_, isLocal := c.transport.(Local)
	send := func(ctx context.Context, _ []string, stdin io.Reader, stdout, _ io.Writer) error {
		w := &frameWriter{w: stdout}
		if err := from.send(ctx, newFrameReader(stdin), w, !isLocal); err != nil {
			w.writeError(err)
			return i18n.Errorf("send the content of %s: %w", remotePath, err)
		}
		return nil
	}
	_, err := relay(ctx, location{"coordinator", Local{Run: send}, remotePath}, c.location(remotePath), c.idleTimeout(), progress)
	return err
}

// send plays the sender's part in a transfer of one file. See frameType for the protocol.
func (c Content) send(ctx context.Context, r *frameReader, w *frameWriter, compress bool) error {
	o, err := readOffer(r)
	if err != nil {
		return err
	}
	if err := w.writeJSON(frameStart, start{Files: 1, Bytes: c.Size}); err != nil {
		return err
	}
	whole := fileDigest{Size: c.Size, SHA256: c.SHA256}
	h := header{Size: c.Size, Mode: 0o600}
	if o.Complete && len(o.Files) == 1 && o.Files[0] == whole {
		h.From = c.Size
	}
	if err := w.writeJSON(frameHeader, h); err != nil {
		return err
	}
	if !o.Complete { // if the file exists, the receiver compares it and reports any difference
		if err := c.sendData(ctx, w, compress); err != nil {
			return err
		}
	}
	if err := w.writeJSON(frameTrailer, whole); err != nil {
		return err
	}
	return w.write(frameEnd, nil)
}

func (c Content) sendData(ctx context.Context, w *frameWriter, compress bool) error {
	to, err := newDataWriter(w, compress)
	if err != nil {
		return err
	}
	to.allowFast = true
	defer w.keepAlive(ctx, c.keepalive)() // a slow or stalled source must not count as an idle connection
	in, err := c.Open(ctx)
	if err != nil {
		return err
	}
	defer in.Close()
	n, err := io.CopyBuffer(to, in, make([]byte, chunkSize))
	if err == nil && n != c.Size {
		err = i18n.Errorf("read %d {byte|bytes}, want %d", n, c.Size)
	}
	return err
}
