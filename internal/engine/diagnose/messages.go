package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ByMessage returns the codes of the findings that match a pasted error message, in table order.
func ByMessage(pasted string) []Code {
	var out []Code
	for _, r := range rules() {
		if slices.ContainsFunc(r.messages, func(m string) bool { return matchesMessage(m, pasted) }) {
			out = append(out, r.code)
		}
	}
	return out
}

// minMatchLength is the number of characters that two messages must share to match.
const minMatchLength = 8

// matchesMessage reports whether pasted contains message, or is a part of it. A "…" in message
// matches anything.
func matchesMessage(message, pasted string) bool {
	message, pasted = strings.ToLower(message), strings.ToLower(strings.TrimSpace(pasted))
	if len(pasted) >= minMatchLength && strings.Contains(message, pasted) {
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
	return len(message) >= minMatchLength
}

// writeIndex writes a table of error messages, with links to the findings that explain them.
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
	slices.SortFunc(messages, func(x, y string) int { return cmp.Or(strings.Compare(sortKey(x), sortKey(y)), strings.Compare(x, y)) })
	word := func(key string) string { return i18n.New(key).In(lang) }
	b.WriteString("## " + word("page.index") + "\n\n| " + word("page.message") + " | " + word("page.answer") + " |\n|---|---|\n")
	for _, m := range messages {
		b.WriteString("| " + strings.ReplaceAll(quote(m), "|", "\\|") + " | " + strings.Join(answers[m], "<br>") + " |\n")
	}
}

// sortKey returns a message in lower case, without leading punctuation.
func sortKey(s string) string {
	return strings.ToLower(strings.TrimLeftFunc(s, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }))
}
