package cli

import (
	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// noteLine is a note with its text, in the language of --lang.
type noteLine struct {
	Code string            `json:"code"`
	Args map[string]string `json:"args,omitempty"`
	Text string            `json:"text"`
}

func (a *app) noteLines(notes []catalog.Note) []noteLine {
	all := []noteLine{}
	for _, n := range notes {
		all = append(all, noteLine{n.Code, n.Args, backup.NoteText(n).In(i18n.Language(a.lang))})
	}
	return all
}

// printNotes prints each note on a line that starts with prefix.
func (a *app) printNotes(prefix string, notes []catalog.Note) error {
	for _, n := range notes {
		if err := a.printf("%s%s\n", prefix, backup.NoteText(n).In(i18n.Language(a.lang))); err != nil {
			return err
		}
	}
	return nil
}
