package report

import (
	"strings"
	"unicode"

	"golang.org/x/text/width"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// columns counts terminal columns: East Asian wide characters take two.
func columns(s string) int {
	n := 0
	for _, r := range s {
		n += runeColumns(r)
	}
	return n
}

// isWide reports whether r takes two columns, as CJK letters, punctuation and full-width forms do.
func isWide(r rune) bool {
	kind := width.LookupRune(r).Kind()
	return kind == width.EastAsianWide || kind == width.EastAsianFullwidth
}

func runeColumns(r rune) int {
	switch {
	case unicode.Is(unicode.Mn, r):
		return 0
	case isWide(r):
		return 2
	}
	return 1
}

// closing is the punctuation that must not begin a line.
const closing = "，。；：、！？）》」』”’…"

// opening is the punctuation that must not end a line.
const opening = "（《「『“‘"

// wrap breaks a text into lines of at most width columns, at spaces and between Chinese characters.
// Words, quoted shell words and commands in backticks are never broken, so that they can be copied.
func wrap(text string, width int) []string {
	var lines []string
	line, used := "", 0
	flush := func() {
		lines = append(lines, strings.TrimRight(line, " "))
		line, used = "", 0
	}
	for _, part := range unbreakableParts(text) {
		if used > 0 && used+columns(strings.TrimRight(part, " ")) > width {
			flush()
		}
		if used == 0 {
			part = strings.TrimLeft(part, " ")
		}
		line += part
		used += columns(part)
	}
	if line != "" || len(lines) == 0 {
		flush()
	}
	return lines
}

// unbreakableParts splits text at every position where a line may break.
func unbreakableParts(text string) []string {
	var out []string
	var piece []rune
	text = oneLine(text)
	var closer rune // ends the command or quoted word that has begun
	for i, r := range text {
		if len(piece) > 0 && closer == 0 && mayBreak(piece[len(piece)-1], r) && !isFlagValue(string(piece), text[i:]) {
			out = append(out, string(piece))
			piece = piece[:0]
		}
		opens := r == '`' || r == '\'' && (len(piece) == 0 || piece[len(piece)-1] == ' ')
		piece = append(piece, r)
		if r == closer {
			closer = 0
		} else if closer == 0 && opens && strings.ContainsRune(text[i+1:], r) {
			closer = r
		}
	}
	if len(piece) > 0 {
		out = append(out, string(piece))
	}
	return out
}

// isFlagValue reports whether rest begins with a source or a path that belongs to the flag before it.
func isFlagValue(before, rest string) bool {
	word, _, _ := strings.Cut(rest, " ")
	return strings.HasPrefix(before, "--") && strings.Count(before, " ") == 1 && strings.HasSuffix(before, " ") && strings.ContainsAny(strings.TrimRight(word, ":"), ":/'")
}

// mayBreak reports whether a line may break between the characters a and b.
func mayBreak(a, b rune) bool {
	switch {
	case b == ' ', strings.ContainsRune(closing, b), strings.ContainsRune(opening, a):
		return false
	case a == ' ':
		return true
	}
	return isWide(a) || isWide(b)
}

// oneLine puts untrusted text, such as an etcd error or a file name, on one line and escapes its
// control characters, so that it cannot break a table or control the terminal.
func oneLine(s string) string {
	return cluster.Printable(strings.NewReplacer("\n", " ", "\t", " ", "\r", " ").Replace(s))
}

func padRight(s string, width int) string {
	return s + strings.Repeat(" ", max(0, width-columns(s)))
}

// Truncate shortens s to at most width terminal columns.
func Truncate(s string, width int) string {
	for i, r := range s {
		if width -= runeColumns(r); width < 0 {
			return s[:i]
		}
	}
	return s
}

// Pad pads s with spaces to a width in terminal columns, counting a Chinese character as two. A
// negative width pads on the left.
func Pad(s string, width int) string {
	if width < 0 {
		return strings.Repeat(" ", max(0, -width-columns(s))) + s
	}
	return padRight(s, width)
}
