package command

import (
	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// NoteLine is a note with its text, in the language of --lang.
type NoteLine struct {
	Code string            `json:"code"`
	Args map[string]string `json:"args,omitempty"`
	Text string            `json:"text"`
}

func noteLines(ui *console.UI, notes []catalog.Note) []NoteLine {
	all := []NoteLine{}
	for _, n := range notes {
		all = append(all, NoteLine{n.Code, n.Args, backup.NoteText(n).In(ui.Language())})
	}
	return all
}

// printNotes prints each note on a line that starts with prefix.
func printNotes(ui *console.UI, prefix string, notes []catalog.Note) {
	for _, n := range notes {
		ui.Printf("%s%s\n", prefix, backup.NoteText(n).In(ui.Language()))
	}
}
