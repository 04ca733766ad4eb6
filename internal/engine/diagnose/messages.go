package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ByMessage gives the classes that somebody may have who pastes an error message, in the
// table's order.
func ByMessage(pasted string) []Code {
	var out []Code
	for _, r := range rules() {
		if slices.ContainsFunc(r.messages, func(m string) bool { return meant(m, pasted) }) {
			out = append(out, r.code)
		}
	}
	return out
}

// enough is how many letters two messages have to share.
const enough = 8

// meant tells whether a pasted text has a message in it, or is a part of one. "…" stands
// for anything.
func meant(message, pasted string) bool {
	message, pasted = strings.ToLower(message), strings.ToLower(strings.TrimSpace(pasted))
	if len(pasted) >= enough && strings.Contains(message, pasted) {
		return true
	}
	rest := pasted
	for part := range strings.SplitSeq(message, "…") {
		_, after, ok := strings.Cut(rest, strings.TrimSpace(part))
		if !ok {
			return false
		}
		rest = after
	}
	return len(message) >= enough
}

// writeIndex lists what people see and search for, with the classes that answer it.
func writeIndex(b *strings.Builder, all []rule, lang i18n.Language) {
	answers := map[string][]string{}
	var messages []string
	for _, r := range all {
		title := r.title.en
		if lang == i18n.Chinese {
			title = r.title.zh
		}
		for _, m := range r.messages {
			if answers[m] == nil {
				messages = append(messages, m)
			}
			answers[m] = append(answers[m], "["+title+"](#"+string(r.code)+")")
		}
	}
	slices.SortFunc(messages, func(x, y string) int { return cmp.Or(strings.Compare(plainly(x), plainly(y)), strings.Compare(x, y)) })
	word := func(key string) string { return i18n.New(key).In(lang) }
	b.WriteString("## " + word("page.index") + "\n\n| " + word("page.message") + " | " + word("page.answer") + " |\n|---|---|\n")
	for _, m := range messages {
		b.WriteString("| " + strings.ReplaceAll(quote(m), "|", "\\|") + " | " + strings.Join(answers[m], "<br>") + " |\n")
	}
}

// plainly is a message as it is sorted: by its words.
func plainly(s string) string {
	return strings.ToLower(strings.TrimLeftFunc(s, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }))
}
