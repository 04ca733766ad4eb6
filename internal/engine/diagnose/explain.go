package diagnose

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Codes returns all finding codes in table order.
func Codes() []Code {
	var out []Code
	for _, r := range rules() {
		out = append(out, r.code)
	}
	return out
}

// Explain returns the Markdown page for a finding code. It reports false if the code is unknown.
func Explain(code Code, lang i18n.Language) (string, bool) {
	all := rules()
	for _, r := range all {
		if r.code == code {
			var b strings.Builder
			r.page(&b, all, lang)
			return b.String(), true
		}
	}
	return "", false
}

// Pages returns the Markdown pages of all findings: docs/FAILURES.md or its Chinese version.
func Pages(lang i18n.Language) string {
	var b strings.Builder
	all := rules()
	b.WriteString("# " + i18n.New("page.title").In(lang) + "\n\n" + i18n.New("page.about").In(lang) + "\n\n")
	writeIndex(&b, all, lang)
	for _, r := range all {
		b.WriteString("\n<a id=\"" + string(r.code) + "\"></a>\n\n") // titles change, codes do not
		r.page(&b, all, lang)
	}
	return b.String()
}

func (r rule) page(b *strings.Builder, all []rule, lang i18n.Language) {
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
	item(word("page.wrong"), word("wrong."+string(r.code)))
	item(word("page.caused"), codeList(r.causes))
	var explains []Code
	for _, o := range all {
		for _, c := range o.causes {
			if c == r.code {
				explains = append(explains, o.code)
			}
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
	for _, r := range rules() {
		if r.code == code {
			return r.needs
		}
	}
	return nil
}
