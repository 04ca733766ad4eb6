package i18n

import (
	"cmp"
	"fmt"
	"strings"
)

// entry is one message in both languages. Its arguments are always strings: %s takes the next one,
// and %[2]s takes one by position. A format need not use every argument.
type entry struct{ en, zh string }

// added holds the messages that other packages have registered with Add.
var added = map[string]entry{}

// Add registers a message that is defined in another package. In en and zh, {name} is a placeholder
// for the argument at that position in names. Text in braces around a placeholder is dropped if
// the argument is empty. Add must only be called during package initialization, because the
// catalog is read without locking afterwards.
func Add(key, en, zh string, names ...string) {
	if Has(key) {
		panic("i18n: duplicate message ID " + key)
	}
	added[key] = entry{placeholdersToVerbs(en, names), placeholdersToVerbs(zh, names)}
}

// placeholdersToVerbs turns a text with {name} placeholders into a format string. It avoids
// strings.Replacer, whose construction for each text would slow every start of salvor.
func placeholdersToVerbs(text string, names []string) string {
	text = strings.ReplaceAll(text, "%", "%%")
	for i, name := range names {
		text = strings.ReplaceAll(text, "{"+name+"}", fmt.Sprintf("%%[%d]s", i+1))
	}
	return text
}

// find returns the entry with the given ID from any table.
func find(key string) (entry, bool) {
	for _, table := range []map[string]entry{
		added, unknowns, scenarios, advice, candidates, actions, verdicts, words, screens, reports, vaults, certificates, undeletes, logs, quarantines, aftercare, readiness, drills, powers, heals, standbys, protection, addresses, pageWords,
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

// Has reports whether key is a known message ID.
func Has(key string) bool {
	_, ok := find(key)
	return ok
}
