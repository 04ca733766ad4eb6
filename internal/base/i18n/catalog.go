package i18n

import (
	"cmp"
	"fmt"
	"strings"
)

// entry is one sentence in both languages. Its arguments are always strings:
// %s takes them in order, %[2]s takes one by its number. Not every argument
// has to be used.
type entry struct{ en, zh string }

// added are the sentences that other packages keep beside what they are about.
var added = map[string]entry{}

// Add takes in a sentence that another package keeps, with its arguments by name: {name}
// stands for one. A part in braces around a name is left out where that one is empty.
// It is for a package's init only: once the program runs, the catalogue is only read.
func Add(key, en, zh string, names ...string) {
	if Has(key) {
		panic("say: the catalogue has " + key + " already")
	}
	added[key] = entry{numbered(en, names), numbered(zh, names)}
}

// numbered turns a text with {name} placeholders into a format string. It avoids
// strings.Replacer, whose construction for each text would slow every start of salvor.
func numbered(text string, names []string) string {
	text = strings.ReplaceAll(text, "%", "%%")
	for i, name := range names {
		text = strings.ReplaceAll(text, "{"+name+"}", fmt.Sprintf("%%[%d]s", i+1))
	}
	return text
}

// find looks a key up in the tables, one table a file.
func find(key string) (entry, bool) {
	for _, table := range []map[string]entry{
		added, unknowns, scenarios, advice, candidates, actions, verdicts, words, screens, reports, vaults, certificates, undeletes, logs, quarantines, aftercare, readiness, drills, powers, heals, standbys, addresses, pageWords,
	} {
		if e, ok := table[key]; ok {
			return e, true
		}
	}
	return entry{}, false
}

// lookup returns the format of a message in language l. isID reports whether key is a known ID.
func lookup(key string, l Language) (format string, isID bool) {
	e, isID := find(key)
	if !isID {
		e.en = key
	}
	if l != Chinese {
		return e.en, isID
	}
	return cmp.Or(e.zh, chineseFormats()[key], e.en), isID
}

// Has tells whether the catalogue holds a key.
func Has(key string) bool {
	_, ok := find(key)
	return ok
}
