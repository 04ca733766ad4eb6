package rules

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Codes returns all finding codes in table order.
func Codes() []Code {
	var out []Code
	for _, r := range table() {
		out = append(out, r.code)
	}
	return out
}

// Explain returns the Markdown page for a finding code. It reports false if the code is unknown.
func Explain(code Code, lang i18n.Language) (string, bool) {
	all := table()
	for _, r := range all {
		if r.code == code {
			var b strings.Builder
			r.writePage(&b, all, lang)
			return b.String(), true
		}
	}
	return "", false
}

// Pages returns the Markdown pages of all findings: docs/reference/failures.md or its Chinese version.
func Pages(lang i18n.Language) string {
	var b strings.Builder
	all := table()
	b.WriteString("# " + i18n.New("page.title").In(lang) + "\n\n" + i18n.New("page.about").In(lang) + "\n\n")
	writeIndex(&b, all, lang)
	for _, r := range all {
		b.WriteString("\n<a id=\"" + string(r.code) + "\"></a>\n\n") // titles change, codes do not
		r.writePage(&b, all, lang)
	}
	return b.String()
}

// writePage writes the rule's Markdown section. all is the rule table, which shows what this failure can cause.
func (r rule) writePage(b *strings.Builder, all []rule, lang i18n.Language) {
	word := func(key string) string { return i18n.New(key).In(lang) }
	item := func(head, text string) {
		if text != "" {
			b.WriteString("- **" + head + "**: " + text + "\n")
		}
	}
	b.WriteString("## `" + string(r.code) + "` " + word("title."+string(r.code)) + "\n\n")
	item(word("page.severity"), word("severity."+string(r.severity)))
	item(word("page.shows"), quoted(r.messages))
	var needs []string
	for _, n := range r.needs {
		needs = append(needs, word("need."+string(n)))
	}
	item(word("page.decides"), strings.Join(needs, "; "))
	item(word("page.repair"), word("repair."+string(r.code)))
	if key := "repair." + string(r.code) + serverSuffix; i18n.Has(key) {
		item(word("page.repair-k3s"), word(key))
	}
	item(word("page.wrong"), word("wrong."+string(r.code)))
	item(word("page.caused"), codeList(r.causes))
	var explains []Code
	for _, o := range all {
		if slices.Contains(o.causes, r.code) {
			explains = append(explains, o.code)
		}
	}
	item(word("page.causes"), codeList(explains))
	item(word("page.versions"), r.versions)
	item(word("page.references"), strings.Join(r.references, ", "))
}

func quoted(list []string) string {
	var out []string
	for _, s := range list {
		out = append(out, quote(s))
	}
	return strings.Join(out, " · ")
}

func quote(s string) string { return "`" + strings.ReplaceAll(s, "`", "'") + "`" }

func codeList(codes []Code) string {
	var out []string
	for _, c := range codes {
		out = append(out, "`"+string(c)+"`")
	}
	return strings.Join(out, ", ")
}

// NeedsOf returns the facts that are required to check for a finding.
func NeedsOf(code Code) []Need {
	for _, r := range table() {
		if r.code == code {
			return r.needs
		}
	}
	return nil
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
