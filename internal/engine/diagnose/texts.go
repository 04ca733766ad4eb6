package diagnose

import "github.com/salvor-project/salvor/internal/base/i18n"

// text is one of a rule's messages in English and in Chinese.
type text struct{ en, zh string }

// Each rule holds its own messages. A stored diagnosis refers to them by ID, so they must be
// registered before any diagnosis is read.
func init() { //nolint:gochecknoinits // fills the i18n catalog once, before main runs
	for _, r := range rules() {
		for part, t := range map[string]text{"title.": r.title, "finding.": r.finding, "repair.": r.repair, "wrong.": r.wrong} {
			i18n.Add(part+string(r.code), t.en, t.zh, append([]string{"subject"}, r.params...)...)
		}
	}
}
