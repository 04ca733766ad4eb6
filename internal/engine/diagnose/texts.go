package diagnose

import "github.com/salvor-project/salvor/internal/base/i18n"

// text is one text of a class in English and in Chinese.
type text struct{ en, zh string }

// The texts of the classes stand beside what they are about. A stored diagnosis names
// them by key, so that they have to be known before any is read.
func init() { //nolint:gochecknoinits // fills say's catalogue once, before the program begins
	for _, r := range rules() {
		for part, t := range map[string]text{"title.": r.title, "finding.": r.finding, "repair.": r.repair, "wrong.": r.wrong} {
			i18n.Add(part+string(r.code), t.en, t.zh, append([]string{"subject"}, r.gives...)...)
		}
	}
}
