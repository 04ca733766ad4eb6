package rules

import (
	"strconv"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// part is one of a rule's texts. The ID of its message is the part followed by the rule's code.
type part string

const (
	partTitle   part = "title."
	partFinding part = "finding."
	partRepair  part = "repair."
	partWrong   part = "wrong."
)

// Title names the failure.
func (c Code) Title() i18n.Text { return c.text(partTitle) }

// Repair says what to do about the failure.
func (c Code) Repair() i18n.Text { return c.text(partRepair) }

// WrongRepair says what would make the failure worse.
func (c Code) WrongRepair() i18n.Text { return c.text(partWrong) }

// text returns a text of the code's rule, or the code itself if this version has no such rule.
func (c Code) text(p part) i18n.Text {
	if m, ok := messagesByID()[string(p)+string(c)]; ok {
		return m.With()
	}
	return i18n.Verbatim(string(c))
}

// Messages returns the texts of all rules, and their variants. They are listed in rules.po.
func Messages() (out []i18n.Message) {
	all := table()
	for _, r := range all {
		out = append(out, r.message(partTitle, r.title), r.message(partFinding, r.finding),
			r.message(partRepair, r.repair), r.message(partWrong, r.wrong))
	}
	return append(out, serverVariants(all)...)
}

var messagesByID = sync.OnceValue(func() map[string]i18n.Message {
	byID := map[string]i18n.Message{}
	for _, m := range Messages() {
		byID[m.ID] = m
	}
	return byID
})

// message turns one of the rule's texts into a format, by replacing the names of arguments with
// their numbers: {count} becomes %[2]s, and {count:is|are} becomes {2:is|are}.
func (r rule) message(p part, text string) i18n.Message {
	format := strings.ReplaceAll(text, "%", "%%")
	for i, name := range append([]string{"subject"}, r.params...) {
		number := strconv.Itoa(i + 1)
		format = strings.ReplaceAll(format, "{"+name+"}", "%["+number+"]s")
		format = strings.ReplaceAll(format, "{"+name+":", "{"+number+":")
		format = strings.ReplaceAll(format, ":"+name+":", ":"+number+":")
	}
	return i18n.Message{ID: string(p) + string(r.code), Format: format}
}
