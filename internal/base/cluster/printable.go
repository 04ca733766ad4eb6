package cluster

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable makes untrusted text from files, hosts or arguments safe to print on a terminal. It
// replaces control characters, bidirectional controls and invalid UTF-8 with Go escapes such as \x1b.
// Newlines and tabs are kept.
func Printable(s string) string {
	if !strings.ContainsFunc(s, isUnsafeForTerminal) && utf8.ValidString(s) {
		return s
	}
	var b strings.Builder
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		if isUnsafeForTerminal(r) || r == utf8.RuneError && size == 1 {
			q := strconv.QuoteToASCII(s[:size])
			b.WriteString(q[1 : len(q)-1])
		} else {
			b.WriteString(s[:size])
		}
		s = s[size:]
	}
	return b.String()
}

func isUnsafeForTerminal(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029')
}

// PrintableJSON is like Printable for a JSON document. It uses JSON escapes, so the document's
// meaning does not change: such characters can only occur inside strings.
func PrintableJSON(b []byte) []byte {
	if !bytes.ContainsFunc(b, isUnsafeForTerminal) {
		return b
	}
	out := make([]byte, 0, len(b)+64)
	for _, r := range string(b) {
		if isUnsafeForTerminal(r) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	return out
}

// PrintableLine is like Printable, but also escapes newlines and tabs.
func PrintableLine(s string) string { return lineEscapes.Replace(Printable(s)) }

var lineEscapes = strings.NewReplacer("\n", `\n`, "\t", `\t`)

// PrintableKey returns a key or name in a form that can be copied from a terminal: unchanged if it is
// plain printable text, and otherwise as a quoted Go string.
func PrintableKey(s string) string {
	if q := strconv.Quote(s); q[1:len(q)-1] != s {
		return q
	}
	return s
}

// BytesIfInvalidUTF8 returns the bytes of s if s is not valid UTF-8, which JSON encoding would
// corrupt. Otherwise it returns nil.
func BytesIfInvalidUTF8(s string) []byte {
	if utf8.ValidString(s) {
		return nil
	}
	return []byte(s)
}

// ShellBytes returns an ASCII shell word that a POSIX shell expands to the exact bytes of an absolute
// path, regardless of their encoding.
func ShellBytes(path string) string {
	var b strings.Builder
	for _, c := range []byte(path) {
		if c < ' ' || c > '~' || strings.IndexByte("%\\'\"`$!", c) >= 0 {
			fmt.Fprintf(&b, `\%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return `"$(printf '` + b.String() + `')"`
}
