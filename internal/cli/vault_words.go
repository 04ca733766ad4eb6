package cli

import (
	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// noteLine is a note with its sentence, in the language of --lang.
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

// sayNotes writes notes, one a line.
func (a *app) sayNotes(head string, notes []catalog.Note) error {
	for _, n := range notes {
		if err := a.say("%s%s\n", head, backup.NoteText(n).In(i18n.Language(a.lang))); err != nil {
			return err
		}
	}
	return nil
}
