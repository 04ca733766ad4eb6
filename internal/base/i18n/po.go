package i18n

import (
	"embed"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"sync"
)

//go:embed zh/*.po
var poFiles embed.FS

// chineseFormats maps English formats to their translations. It is loaded on first use, so that
// printing English costs nothing.
var chineseFormats = sync.OnceValue(func() map[string]string {
	all := map[string]string{}
	names, _ := fs.Glob(poFiles, "zh/*.po")
	for _, name := range names {
		// The files are embedded, and a test parses them, so neither call can fail.
		data, _ := poFiles.ReadFile(name)
		translations, _ := ParsePO(string(data))
		for english, chinese := range translations {
			if chinese != "" {
				all[english] = chinese
			}
		}
	}
	return all
})

// ParsePO returns the translations in a gettext PO file, by msgid. It supports what Salvor's
// files use: comments, msgid, msgstr and continuation lines.
func ParsePO(data string) (map[string]string, error) {
	translations := map[string]string{}
	var id string
	inTranslation, number := false, 0
	for line := range strings.Lines(data) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if rest, ok := strings.CutPrefix(line, "msgid "); ok {
			line, id, inTranslation = rest, "", false
		} else if rest, ok := strings.CutPrefix(line, "msgstr "); ok {
			line, inTranslation = rest, true
			translations[id] = ""
		}
		s, err := strconv.Unquote(line)
		switch {
		case err != nil:
			return nil, fmt.Errorf("line %d: expected msgid, msgstr or a quoted string", number)
		case inTranslation:
			translations[id] += s
		default:
			id += s
		}
	}
	delete(translations, "") // the header
	return translations, nil
}
