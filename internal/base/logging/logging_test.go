package logging

import (
	"encoding/json"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

func TestTextHasTimeAndTranslatedSentence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		message := i18n.Stored("scenario.stopped")
		New(&out, i18n.Chinese, Options{}).With("backup", "b1").Warn("%s", message)
		if want := "2000-01-01T00:00:00Z " + message.In(i18n.Chinese) + "\n"; out.String() != want || strings.Contains(want, message.String()) {
			t.Errorf("got %q, want %q, in Chinese", &out, want)
		}
	})
}

func TestLevels(t *testing.T) {
	for level, want := range map[slog.Level]int{slog.LevelDebug: 5, slog.LevelInfo: 3, slog.LevelWarn: 2, slog.LevelError: 1} {
		for _, asJSON := range []bool{false, true} {
			var out strings.Builder
			logAtEachLevel(t, New(&out, i18n.English, Options{Level: level, JSON: asJSON}), "x")
			if got := strings.Count(out.String(), "\n"); got != want {
				t.Errorf("level %s, JSON %t: got %d lines, want %d:\n%s", level, asJSON, got, want, &out)
			}
		}
	}
	logAtEachLevel(t, Logger{}, "the zero logger must not panic")
	Trace(t.Context(), "neither must a context without a logger")(new(error))
}

func logAtEachLevel(t *testing.T, l Logger, text string) {
	l = l.With("name", text)
	l.Info("%s", text)
	l.Warn("%s", text)
	l.Error("%s", text)
	err := i18n.Errorf("%s", text)
	Trace(WithTraces(t.Context(), l), "rpc", "host", text)(&err)
}

func TestTerminalControlsAreEscaped(t *testing.T) {
	for _, control := range []string{"\x1b", "\r", "\x7f", "\u009b", "\u202e", "\x9b"} {
		for _, asJSON := range []bool{false, true} {
			var out strings.Builder
			logAtEachLevel(t, New(&out, i18n.English, Options{Level: slog.LevelDebug, JSON: asJSON}), "a"+control+"b")
			for line := range strings.Lines(out.String()) {
				if strings.Contains(line, control) || asJSON && !json.Valid([]byte(line)) {
					t.Errorf("JSON %t: got %q, want a valid line without %q", asJSON, line, control)
				}
			}
		}
	}
}

func TestJSONHasLevelsAndFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		l := New(&out, i18n.English, Options{Level: slog.LevelDebug, JSON: true})
		l.With("target", "disk").Warn("%s", "full")
		end, err := Trace(WithTraces(t.Context(), l), "rpc", "host", "cp-1"), io.EOF
		time.Sleep(1500 * time.Millisecond)
		end(&err)
		for _, want := range []string{
			`"level":"WARN","msg":"full","target":"disk"}`,
			`"level":"DEBUG","msg":"rpc started","host":"cp-1"}`,
			`"level":"DEBUG","msg":"rpc failed","host":"cp-1","seconds":1.5,"error":"EOF"}`,
		} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("got %s, want it to contain %s", &out, want)
			}
		}
	})
}
