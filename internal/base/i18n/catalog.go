package i18n

import (
	"io/fs"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n/zh"
)

// catalog returns the entries of all PO files by key. It is loaded on first use, which is to print
// Chinese or to decode a stored message.
var catalog = sync.OnceValue(func() map[string]Entry {
	all := map[string]Entry{}
	names, _ := fs.Glob(zh.Files, "*.po")
	for _, name := range names {
		// The files are embedded, and a test parses them, so neither call can fail.
		data, _ := zh.Files.ReadFile(name)
		entries, _ := ParsePO(string(data))
		for _, e := range entries {
			all[e.Key()] = e
		}
	}
	return all
})
