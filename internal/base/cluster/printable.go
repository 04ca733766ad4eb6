package cluster

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable keeps text that came from files, machines or arguments from steering a
// terminal or showing something else than it is: control characters, those that
// turn the direction of writing, and bytes that are no UTF-8 stand there as Go
// writes them in quotes (\x1b). Newlines and tabs stay.
func Printable(s string) string {
	if !strings.ContainsFunc(s, steers) && utf8.ValidString(s) {
		return s
	}
	var b strings.Builder
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		if steers(r) || r == utf8.RuneError && size == 1 {
			q := strconv.QuoteToASCII(s[:size])
			b.WriteString(q[1 : len(q)-1])
		} else {
			b.WriteString(s[:size])
		}
		s = s[size:]
	}
	return b.String()
}

func steers(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029')
}

// PrintableJSON is Printable for a JSON document, which means the same afterwards:
// inside its texts, which are the only place for such characters, they are escaped.
func PrintableJSON(b []byte) []byte {
	if !bytes.ContainsFunc(b, steers) {
		return b
	}
	out := make([]byte, 0, len(b)+64)
	for _, r := range string(b) {
		if steers(r) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	return out
}

// PrintableLine is Printable for what has to stay in one line.
func PrintableLine(s string) string {
	return strings.NewReplacer("\n", `\n`, "\t", `\t`).Replace(Printable(s))
}

// PrintableKey gives a key or a name that a person can copy: as it is, or in quotes
// as Go writes them where it holds anything but printable text.
func PrintableKey(s string) string {
	if q := strconv.Quote(s); q[1:len(q)-1] != s {
		return q
	}
	return s
}

// Inexact gives the bytes of a text that JSON would change because it is no UTF-8,
// and nil for any other.
func Inexact(s string) []byte {
	if utf8.ValidString(s) {
		return nil
	}
	return []byte(s)
}

// ShellBytes gives a word of plain ASCII that a POSIX shell reads as exactly the bytes
// of an absolute path, whatever their encoding.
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
