package ssh

import (
	"bufio"
	"context"
	"errors"
	"io"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// worker is a script that runs and is spoken with.
type worker struct {
	ctx   context.Context
	opts  Options
	s     *stream
	r     *bufio.Reader
	limit time.Duration
	guard *time.Timer
	stuck context.CancelCauseFunc
}

func (o Options) newWorker(ctx context.Context, c *conn, script string, args ...string) (*worker, error) {
	ctx, stuck := context.WithCancelCause(ctx)
	command := append([]string{"/bin/sh", "-c", oneLine(script), "salvor"}, args...)
	s, err := c.start(ctx, o, o.privileged(command...), func() {})
	if err != nil {
		stuck(nil)
		return nil, i18n.Errorf("%w: %w", ErrPlace, err)
	}
	w := &worker{ctx: ctx, opts: o, s: s, r: bufio.NewReader(s), limit: orDefault(o.Limits.Step, time.Minute), stuck: stuck}
	w.guard = time.AfterFunc(w.limit, func() { stuck(i18n.Errorf("nothing moved for %s", w.limit)) })
	return w, nil
}

// explain ends the worker and says why it failed, in the machine's own words.
func (w *worker) explain(err error) error {
	w.guard.Stop()
	w.s.endInput()
	if err == nil {
		err = w.s.Close()
		w.stuck(nil)
		return err
	}
	cause := context.Cause(w.ctx)
	if cause == nil && errors.Is(err, io.ErrUnexpectedEOF) {
		select {
		case <-w.s.done:
			if w.s.err != nil {
				err = w.s.err
			}
		case <-time.After(time.Second):
		}
	}
	if cause != nil {
		err = cause
	}
	_ = w.s.Close()
	w.stuck(nil)
	var known *advised
	if errors.As(err, &known) {
		return i18n.Errorf("%w: %w", ErrPlace, err)
	}
	return i18n.Errorf("%w: %w", ErrPlace, w.opts.explain(err, w.s.Stderr()))
}

// expect reads a line that begins with this word, and gives the others.
func (w *worker) expect(word string) ([]string, error) {
	line, err := w.r.ReadSlice('\n')
	w.guard.Reset(w.limit)
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, err
	}
	text := strings.TrimSpace(string(line))
	fields := strings.Fields(text)
	switch {
	case len(fields) > 0 && fields[0] == word:
		return fields[1:], nil
	case len(fields) > 1 && fields[0] == "fail":
		return nil, errors.New(strings.TrimPrefix(text, "fail "))
	}
	return nil, i18n.Errorf("it said %.80q in the place of %q", text, word)
}

func (w *worker) say(word string) error {
	_, err := io.WriteString(w.s, word+"\n")
	return err
}

// system refuses a machine for which this binary is not made.
func (w *worker) system() error {
	f, err := w.expect("system")
	if err != nil {
		return err
	}
	if len(f) != 2 || f[0] != "Linux" {
		return i18n.Errorf("%w: it runs %.80q, and Salvor recovers Linux machines", ErrMachine, strings.Join(f, " "))
	}
	if arch := goArch(f[1]); arch != runtime.GOARCH {
		return advise(i18n.Errorf("%w: it is %s, and this salvor is made for %s", ErrMachine, f[1], runtime.GOARCH),
			"run a salvor that is made for it, from a machine of its kind")
	}
	return nil
}

// goArch gives Go's name for what uname says of a machine.
func goArch(machine string) string {
	switch machine {
	case "x86_64", "amd64":
		return "amd64"
	case "aarch64", "arm64":
		return "arm64"
	case "i386", "i486", "i586", "i686":
		return "386"
	case "loongarch64":
		return "loong64"
	}
	if strings.HasPrefix(machine, "armv") {
		return "arm"
	}
	return machine // ppc64le, s390x, riscv64 are the same
}

// room refuses a file system that cannot hold the binary: filling up the disk
// of a sick etcd would be the last thing it needs.
func (w *worker) room(size int64) error {
	f, err := w.expect("free")
	if err != nil {
		return err
	}
	free := int64(-1)
	for i := 1; i < len(f); i++ { // … available, capacity in percent, …
		if strings.HasSuffix(f[i], "%") {
			if free, err = strconv.ParseInt(f[i-1], 10, 64); err == nil {
				break
			}
		}
	}
	if free < 0 || err != nil {
		return nil // df says it in another way: the digest tells in the end
	}
	if need := size/1024 + 1024; free < need {
		return advise(i18n.Errorf("%d KiB are needed and %d KiB are free", need, free), "make room, or name a stateDir on another file system")
	}
	return nil
}
