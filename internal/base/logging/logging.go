// Package logging writes the log of a service, and the traces of --debug.
//
// A service logs translated sentences through a Logger. Traces are in English and are logged through
// a context, so that any code that can block can be traced without being configured.
package logging

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Options select what is logged and how. The zero value logs text at level info.
type Options struct {
	Level slog.Level
	JSON  bool
}

// Logger logs messages with a level and fields. The zero value is silent.
type Logger struct {
	slog *slog.Logger
	lang i18n.Language
	// text receives the messages in the text format, which has only the time and the sentence, because
	// that already contains the values of the fields. It is nil for JSON.
	text io.Writer
}

// New returns a logger that writes each record to w with one call. Characters that could control a
// terminal are escaped.
func New(w io.Writer, lang i18n.Language, o Options) Logger {
	handler := &slog.HandlerOptions{Level: o.Level}
	if o.JSON {
		return Logger{slog: slog.New(slog.NewJSONHandler(escaper{w, cluster.PrintableJSON}, handler)), lang: lang}
	}
	w = escaper{w, func(b []byte) []byte { return []byte(cluster.Printable(string(b))) }}
	return Logger{slog: slog.New(slog.NewTextHandler(w, handler)), lang: lang, text: w}
}

// With returns a logger that adds fields to each message. They alternate between names and values.
func (l Logger) With(fields ...any) Logger {
	if l.slog != nil {
		l.slog = l.slog.With(fields...)
	}
	return l
}

// Info logs normal operation.
func (l Logger) Info(format string, args ...any) { l.Log(slog.LevelInfo, i18n.Textf(format, args...)) }

// Warn logs a problem that the service works around or retries.
func (l Logger) Warn(format string, args ...any) { l.Log(slog.LevelWarn, i18n.Textf(format, args...)) }

// Error logs that the service has failed at its job.
func (l Logger) Error(format string, args ...any) {
	l.Log(slog.LevelError, i18n.Textf(format, args...))
}

// Log logs a message at the given level.
func (l Logger) Log(level slog.Level, message i18n.Text) {
	switch ctx := context.Background(); {
	case l.slog == nil || !l.slog.Enabled(ctx, level):
	case l.text != nil:
		fmt.Fprintln(l.text, time.Now().UTC().Format(time.RFC3339), message.In(l.lang))
	default:
		l.slog.Log(ctx, level, message.In(l.lang))
	}
}

type escaper struct {
	out    io.Writer
	escape func([]byte) []byte
}

func (e escaper) Write(record []byte) (int, error) {
	_, err := e.out.Write(e.escape(record))
	return len(record), err
}

type contextKey struct{}

// WithTraces returns a context whose traces go to l, if its level is debug.
func WithTraces(ctx context.Context, l Logger) context.Context {
	return context.WithValue(ctx, contextKey{}, l.slog)
}

// Trace logs the start of an operation, and returns a function that logs its duration and error:
//
//	defer logging.Trace(ctx, "rpc", "host", host, "method", method)(&err)
//
// The fields may name things, but must never contain secrets or payloads.
func Trace(ctx context.Context, operation string, fields ...any) (end func(*error)) {
	l, _ := ctx.Value(contextKey{}).(*slog.Logger)
	if l == nil || !l.Enabled(ctx, slog.LevelDebug) {
		return func(*error) {}
	}
	l, begin := l.With(fields...), time.Now()
	l.Debug(operation + " started")
	return func(err *error) {
		l := l.With("seconds", time.Since(begin).Round(time.Microsecond).Seconds())
		if *err != nil {
			l.Debug(operation+" failed", "error", (*err).Error())
		} else {
			l.Debug(operation + " done")
		}
	}
}
