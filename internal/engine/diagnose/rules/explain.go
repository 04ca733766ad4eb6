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
	b.WriteString("# " + i18n.Textf("Failures that Salvor recognizes").In(lang) + "\n\n")
	b.WriteString(i18n.Textf("`salvor diagnose` reports these failures, and `salvor explain CODE` describes one. Codes never change.").In(lang) + "\n\n")
	writeIndex(&b, all, lang)
	for _, r := range all {
		b.WriteString("\n<a id=\"" + string(r.code) + "\"></a>\n\n") // titles change, codes do not
		r.writePage(&b, all, lang)
	}
	return b.String()
}

// writePage writes the rule's Markdown section. all is the rule table, which shows what this failure can cause.
func (r rule) writePage(b *strings.Builder, all []rule, lang i18n.Language) {
	item := func(head i18n.Text, text string) {
		if text != "" {
			b.WriteString("- **" + head.In(lang) + "**: " + text + "\n")
		}
	}
	b.WriteString("## `" + string(r.code) + "` " + r.code.Title().In(lang) + "\n\n")
	item(i18n.Textf("Severity"), r.severity.Text().In(lang))
	item(i18n.Textf("Error messages"), quoted(r.messages))
	var needs []string
	for _, n := range r.needs {
		needs = append(needs, n.Text().In(lang))
	}
	item(i18n.Textf("What Salvor checks"), strings.Join(needs, "; "))
	item(i18n.New("page.repair", "What to do"), r.code.Repair().In(lang))
	if variant := ServerVariant(r.code.Repair()); strings.HasSuffix(variant.Key, serverSuffix) {
		item(i18n.Textf("What to do on k3s"), variant.In(lang))
	}
	item(i18n.Textf("What makes it worse"), r.code.WrongRepair().In(lang))
	item(i18n.Textf("May be caused by"), codeList(r.causes))
	var explains []Code
	for _, o := range all {
		if slices.Contains(o.causes, r.code) {
			explains = append(explains, o.code)
		}
	}
	item(i18n.Textf("May cause"), codeList(explains))
	item(i18n.Textf("Versions"), r.versions)
	item(i18n.Textf("References"), strings.Join(r.references, ", "))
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
		title := r.code.Title().In(lang)
		for _, m := range r.messages {
			if answers[m] == nil {
				messages = append(messages, m)
			}
			answers[m] = append(answers[m], "["+title+"](#"+string(r.code)+")")
		}
	}
	slices.SortFunc(messages, func(x, y string) int { return cmp.Or(strings.Compare(sortKey(x), sortKey(y)), strings.Compare(x, y)) })
	b.WriteString("## " + i18n.Textf("Find a failure by its error message").In(lang) + "\n\n")
	b.WriteString("| " + i18n.Textf("Message").In(lang) + " | " + i18n.Textf("What is wrong").In(lang) + " |\n|---|---|\n")
	for _, m := range messages {
		b.WriteString("| " + strings.ReplaceAll(quote(m), "|", "\\|") + " | " + strings.Join(answers[m], "<br>") + " |\n")
	}
}

// sortKey returns a message in lower case, without leading punctuation.
func sortKey(s string) string {
	return strings.ToLower(strings.TrimLeftFunc(s, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }))
}
