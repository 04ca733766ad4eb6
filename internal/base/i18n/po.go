package i18n

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Entry is a message in a PO file. Its ID is the msgctxt, and its format is the msgid.
type Entry struct {
	Message
	Translation string
}

// ParsePO returns the entries of a gettext PO file, without its header. It supports what Salvor's
// files use: comments, msgctxt, msgid, msgstr and continuation lines.
func ParsePO(data string) ([]Entry, error) {
	var entries []Entry
	var entry Entry
	var field *string // the field of entry that is being read
	number := 0
	for line := range strings.Lines(data) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if line[0] != '"' && field == &entry.Translation {
			entries, entry = append(entries, entry), Entry{}
		}
		switch keyword, rest, _ := strings.Cut(line, " "); keyword {
		case "msgctxt":
			field, line = &entry.ID, rest
		case "msgid":
			field, line = &entry.Format, rest
		case "msgstr":
			field, line = &entry.Translation, rest
		}
		s, err := strconv.Unquote(line)
		if err != nil || field == nil {
			return nil, fmt.Errorf("line %d: expected msgctxt, msgid, msgstr or a quoted string", number)
		}
		*field += s
	}
	return slices.DeleteFunc(append(entries, entry), func(e Entry) bool { return e.Format == "" }), nil
}
