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

// folder is where the binaries lie.
func (o Options) folder() string { return path.Join(o.StateDir, "bin") }

// place makes sure that the binary lies on the machine, whole and unchanged.
func (o Options) place(ctx context.Context, c *conn) (Placement, error) {
	if o.Binary == nil || !path.IsAbs(o.StateDir) {
		return Placement{}, i18n.Errorf("%w: a binary and an absolute state folder are needed", ErrPlace)
	}
	sha, size, err := o.Binary.digest()
	if err != nil {
		return Placement{}, err
	}
	name := "salvor-" + sha[:12]
	p := Placement{Path: path.Join(o.folder(), name), SHA256: sha, Size: size}
	w, err := o.newWorker(ctx, c, placeScript, o.folder(), name, sha, rand.Text()[:8])
	if err != nil {
		return p, err
	}
	err = w.explain(w.place(o, &p))
	if err == nil && p.Codec != "" {
		err = o.verify(ctx, c, p)
	}
	return p, err
}

// verify has the new binary say what it is: that also proves that the machine
// can run it there.
func (o Options) verify(ctx context.Context, c *conn, p Placement) error {
	got, err := c.output(ctx, o, o.privileged(p.Path, "host", "digest"))
	switch {
	case err != nil && (strings.Contains(err.Error(), "ermission denied")):
		return advise(i18n.Errorf("%w: %s cannot be run: %w", ErrPlace, p.Path, err),
			"its file system may be mounted noexec: name a stateDir on another one")
	case err != nil:
		return i18n.Errorf("%w: run %s: %w", ErrPlace, p.Path, err)
	case got != p.SHA256:
		return i18n.Errorf("%w: %s says of itself that it is %.80q, not %s", ErrPlace, p.Path, got, p.SHA256)
	}
	return nil
}

// Remove removes every version of salvor from the machine, but nothing else of
// its state folder. Sessions that run go on; the next one places the binary
// again.
func (t *Transport) Remove(ctx context.Context) error {
	err := t.remove(ctx)
	if full(err) { // the connection was passed over: again, over another one
		err = t.remove(ctx)
	}
	if err != nil {
		return i18n.Errorf("%s: remove salvor's binary: %w", t, err)
	}
	return nil
}

func (t *Transport) remove(ctx context.Context) error {
	c, err := t.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { <-t.turn }()
	defer t.release(c)
	w, err := t.opts.newWorker(ctx, c, removeScript, t.opts.folder())
	if full(err) {
		t.pass(c)
	}
	if err != nil {
		return err
	}
	_, err = w.expect("removed")
	if err = w.explain(err); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range t.all {
		u.path = ""
	}
	return nil
}

// place is the coordinator's half of placeScript.
func (w *worker) place(o Options, p *Placement) error {
	if err := w.system(); err != nil {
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
	if err := w.say("go"); err != nil {
		return err
	}
	if err := w.room(p.Size); err != nil {
		return err
	}
	if err := w.claim(o.Binary, p); err != nil {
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
		err = i18n.Errorf("it placed %q", placed)
	}
	return err
}

// claim learns what is there already, and says whether it can be used.
func (w *worker) claim(b *Binary, p *Placement) error {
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
			sha, err := b.prefix(n)
			if err != nil {
				return err
			}
			if sha == part[1] {
				p.Resumed = n
				return w.say("keep")
			}
		}
	}
	return w.say("anew")
}

// send sends the compressed bytes, and the end of the input.
func (w *worker) send(packed []byte, p *Placement) error {
	for len(packed) > 0 {
		n, err := w.s.Write(packed[:min(len(packed), 64<<10)])
		p.Sent += int64(n)
		packed = packed[n:]
		w.guard.Reset(w.limit)
		if err != nil {
			// The machine's own words are better.
			if _, why := w.expect("placed"); why != nil && !errors.Is(why, io.ErrUnexpectedEOF) {
				return why
			}
			return io.ErrUnexpectedEOF
		}
	}
	w.s.endInput()
	return nil
}
