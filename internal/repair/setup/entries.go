package setup

import (
	"regexp"
	"strings"
)

// Entry is the smallest part of a configuration file that has a meaning: a line, or one of several flags in a line.
type Entry struct {
	// Text is the flag, or the line without the flags that are entries of their own.
	Text string
	// Key and Value are the two sides of the flag or assignment. Both are empty for a comment.
	Key, Value string
	Line       int
	// Start and End are the offsets of the text to replace. They are equal if it cannot be replaced by itself.
	Start, End int
	// WholeLine is true if that text is a line with its line break.
	WholeLine bool
}

var (
	flagWithValue = regexp.MustCompile(`(?:^|[\s"'=])(--[a-z][\w.-]*(?:="[^"\s]*"|=[^\s"'\\]*| +[^\s"'\\$-][^\s"'\\]*)?)`)
	keyAndValue   = regexp.MustCompile(`^[\s"'-]*([\w.-]+)"?\s*[=: ]?\s*(.*)`)
)

// Entries splits a configuration file.
func Entries(text string) (all []Entry) {
	offset, number := 0, 0
	for line := range strings.Lines(text) {
		number++
		all = append(all, entriesOf(line, number, offset)...)
		offset += len(line)
	}
	return all
}

func entriesOf(line string, number, offset int) []Entry {
	entry := func(text string, start, end int) Entry {
		e := Entry{Text: text, Line: number, Start: offset + start, End: offset + end, WholeLine: end-start == len(line)}
		if m := keyAndValue.FindStringSubmatch(text); m != nil {
			e.Key, e.Value = m[1], m[2]
		}
		return e
	}
	content := strings.TrimRight(line, "\r\n")
	var flags []Entry
	rest, from := "", 0
	for _, m := range flagWithValue.FindAllStringSubmatchIndex(content, -1) {
		flags = append(flags, entry(content[m[2]:m[3]], m[2], m[3]))
		rest, from = rest+strings.TrimRight(content[from:m[2]], " \t"), m[3]
	}
	rest += content[from:]
	oneFlag := len(flags) == 1 && strings.Trim(rest, " \t-\"',\\") == ""
	if isComment := strings.HasPrefix(strings.TrimSpace(content), "#"); len(flags) == 0 || oneFlag || isComment {
		return []Entry{entry(content, 0, len(line))}
	}
	return append([]Entry{entry(rest, 0, 0)}, flags...)
}
