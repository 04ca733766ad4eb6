package i18n

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"time"
	"unicode"
)

// unknownLanguage returns a real error and its Chinese message.
func unknownLanguage(t *testing.T) (chinese string, err error) {
	t.Helper()
	_, err = ParseLanguage("de")
	if chinese = ErrorText(err).In(Chinese); !han(chinese) || !strings.Contains(chinese, `"de"`) {
		t.Fatalf("Chinese message = %q, want a translation that contains the argument", chinese)
	}
	return chinese, err
}

func TestErrorTextTranslatesWrappedErrors(t *testing.T) {
	chinese, cause := unknownLanguage(t)
	for name, tc := range map[string]struct {
		err  error
		want string
	}{
		"Errorf":          {Errorf("%s: %w", "cp-1", cause), "cp-1: " + chinese},
		"hint":            {WithHint(cause, "try again"), chinese},
		"foreign wrapper": {&fs.PathError{Op: "open", Path: "/100%d", Err: cause}, "open /100%d: " + chinese},
		"join":            {errors.Join(cause, fs.ErrClosed, cause), chinese + "\nfile already closed\n" + chinese},
		"round trip":      {ErrorText(cause).Err(), chinese},
		"system error":    {&fs.PathError{Op: "open", Path: "/a", Err: fs.ErrPermission}, "open /a: 权限不足"},
		"foreign":         {fs.ErrClosed, "file already closed"},
		"cause not last":  {fmt.Errorf("%w, twice", cause), cause.Error() + ", twice"},
	} {
		data, err := json.Marshal(ErrorText(tc.err))
		if err != nil {
			t.Fatal(err)
		}
		var text Text
		if err := json.Unmarshal(data, &text); err != nil {
			t.Fatal(err)
		}
		if got := text.In(Chinese); got != tc.want {
			t.Errorf("%s: Chinese = %q, want %q", name, got, tc.want)
		}
		if got := text.String(); got != tc.err.Error() {
			t.Errorf("%s: English = %q, want %q", name, got, tc.err)
		}
	}
}

func TestErrorfWraps(t *testing.T) {
	err := WithHint(Errorf("%w: %w", fs.ErrClosed, fs.ErrExist), "run %s", "it")
	if !errors.Is(err, fs.ErrClosed) || !errors.Is(err, fs.ErrExist) {
		t.Errorf("%v does not wrap both causes", err)
	}
	if got := Hint(Errorf("outer: %w", err)).String(); got != "run it" {
		t.Errorf("hint = %q, want %q", got, "run it")
	}
}

func TestTextfMatchesSprintf(t *testing.T) {
	for format, args := range map[string][]any{
		"100%% of {it}":           nil,
		"%q, %#o, %08x, %5.1f%%":  {"a\n", 0o644, 255, 99.95},
		"%-6s|%v|%+d|%T":          {"a", time.Second, 1, 1},
		"%[2]s before %[1]d, %s":  {1, "b"},
		"{%s} has %s as its name": {"", "%s {%[1]s}"},
	} {
		if got, want := Textf(format, args...).String(), fmt.Sprintf(format, args...); got != want {
			t.Errorf("Textf(%q) = %q, want %q", format, got, want)
		}
	}
}

func TestPlural(t *testing.T) {
	for n, want := range []string{"0 copies", "1 copy", "2 copies"} {
		if got := Plural(n, "%d copy", "%d copies").String(); got != want {
			t.Errorf("Plural(%d) = %q, want %q", n, got, want)
		}
	}
}

func TestFromLocale(t *testing.T) {
	for _, tc := range []struct {
		env  map[string]string
		want Language
	}{
		{nil, English},
		{map[string]string{"LANG": "zh_CN.UTF-8"}, Chinese},
		{map[string]string{"LANG": "de_DE.UTF-8"}, English},
		{map[string]string{"LANG": "zh_CN.UTF-8", "LC_ALL": "C"}, English},
		{map[string]string{"LANG": "en_US.UTF-8", "LC_MESSAGES": "zh_TW"}, Chinese},
	} {
		if got := FromLocale(func(name string) string { return tc.env[name] }); got != tc.want {
			t.Errorf("FromLocale(%v) = %s, want %s", tc.env, got, tc.want)
		}
	}
}

func han(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return unicode.Is(unicode.Han, r) })
}
