package i18n

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// Translate gives a text that was put together in English, such as an error with all
// that it wraps, in another language, as far as the catalogue has its sentences. What
// the system and other programs say stays as they said it.
func Translate(text string, l Language) string {
	if l != Chinese {
		return text
	}
	return inChinese(text, translated())
}

func inChinese(text string, sentences []entry) string {
	for _, e := range sentences {
		if !mayHold(text, e.en) {
			continue
		}
		form, ok := pattern(e.en)
		if !ok {
			continue
		}
		for from := 0; from < len(text); {
			at := form.FindStringSubmatchIndex(text[from:])
			if at == nil {
				break
			}
			args := make([]string, len(at)/2-1)
			for i := range args {
				if at[2*i+2] >= 0 {
					args[i] = text[from+at[2*i+2] : from+at[2*i+3]]
				}
			}
			said := fill(e.zh, inOrder(e.en, args))
			text = text[:from+at[0]] + said + text[from+at[1]:]
			from += at[0] + len(said)
		}
	}
	return translateClauses(text)
}

// isSentence tells English words from a name, a path or what is Chinese already.
func isSentence(s string) bool {
	return strings.Count(s, " ") > 1 && !strings.ContainsFunc(s, func(r rune) bool { return unicode.Is(unicode.Han, r) })
}

// reasons are the sentences of errors, the longest first.
var reasons = sync.OnceValue(func() []entry { return longestFirst(errorSentences()) })

// reasonsInChinese translates those arguments of a sentence that are reasons in English.
func reasonsInChinese(args []string) []string {
	out := slices.Clone(args)
	for i, a := range out {
		if isSentence(a) {
			out[i] = inChinese(a, reasons())
		}
	}
	return out
}

// mayHold tells whether a text has the first words of a form. It spares making an
// expression of each of several hundred.
func mayHold(text, form string) bool {
	_, length := verb(form)
	first := form[length:]
	if end := strings.IndexAny(first, "%{"); end >= 0 {
		first = first[:end]
	}
	return strings.Contains(text, first)
}

// translateClauses translates what stands alone between the colons of an error.
func translateClauses(text string) string {
	for _, e := range clauses() {
		if !mayHold(text, e.en) {
			continue
		}
		form := regexp.MustCompile(`(?m)(^|: |：)` + strings.ReplaceAll(regexp.QuoteMeta(e.en), "%s", `(\S+)`) + `(: |$)`)
		text = form.ReplaceAllStringFunc(text, func(clause string) string {
			parts := form.FindStringSubmatch(clause)
			last := len(parts) - 1
			return parts[1] + fill(e.zh, parts[2:last]) + parts[last]
		})
	}
	return text
}

// errorSentences are the texts of errors of all subjects.
func errorSentences() []entry {
	return slices.Concat(errorTexts, usageTexts(), configTexts(), sshTexts(), snapshotTexts(), vaultTexts(), caseTexts(), taskTexts(), reasonTexts())
}

// translated are the sentences that stand in errors, the longest first: one may be
// part of another. A sentence within a sentence is translated after it.
func translated() []entry {
	out := errorSentences()
	for _, table := range []map[string]entry{scenarios, candidates, added} {
		for key, e := range table {
			if strings.HasPrefix(key, "finding.") || strings.HasPrefix(key, "scenario.") || strings.HasPrefix(key, "candidate.") && isSentence(e.en) {
				out = append(out, e)
			}
		}
	}
	return longestFirst(out)
}

func longestFirst(all []entry) []entry {
	slices.SortFunc(all, func(a, b entry) int { return cmp.Or(len(b.en)-len(a.en), strings.Compare(a.en, b.en)) })
	return all
}

// pattern makes an expression of a form; false when hardly any words would be left
// by which to know it.
func pattern(form string) (*regexp.Regexp, bool) {
	var out strings.Builder
	letters := 0
	for len(form) > 0 {
		if _, length := verb(form); length > 0 {
			form = form[length:]
			switch form {
			case "":
				out.WriteString(`([^\n]+)`) // the next line may be the same sentence again
			case ".":
				out.WriteString(`(.+)`)
			default:
				out.WriteString(`(.+?)`)
			}
			continue
		}
		switch c := form[0]; c {
		case '{':
			out.WriteString(`(?:`)
		case '}':
			out.WriteString(`)?`)
		default:
			out.WriteString(regexp.QuoteMeta(form[:1]))
			letters++
		}
		form = form[1:]
	}
	if letters < 8 {
		return nil, false
	}
	r, err := regexp.Compile(`(?s)` + out.String())
	return r, err == nil
}

// inOrder gives what stood in the places of a form as its arguments.
func inOrder(form string, found []string) []string {
	var args []string
	next := 0
	for i := 0; i < len(form) && len(found) > 0; i++ {
		n, length := verb(form[i:])
		if length == 0 {
			continue
		}
		if n < 0 {
			n = next
		}
		next = n + 1
		for len(args) <= n {
			args = append(args, "")
		}
		if args[n] == "" {
			args[n] = found[0]
		}
		found = found[1:]
	}
	return args
}
