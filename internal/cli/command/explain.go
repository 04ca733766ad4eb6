package command

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// ExplanationDocument is the explanation of one finding code.
type ExplanationDocument struct {
	Code rules.Code `json:"code"`
	// Page is Markdown, in the language of --lang.
	Page string `json:"page"`
}

// CodesDocument lists the finding codes that have an explanation, or those that match a message,
// best first.
type CodesDocument struct {
	Codes []rules.Code `json:"codes"`
}

// Explain returns `salvor explain`.
func Explain(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "explain [CODE | MESSAGE]",
		Short: "Explain a finding or an error message, and how to fix it",
		Long: `Explain a finding code that "salvor diagnose" has reported, or look up an error
message. MESSAGE can be a few words or a whole log line. If several failures match,
they are listed, best first. Without an argument, list all codes.`,
		Args:    cobra.ArbitraryArgs,
		PreRunE: sess.Formats("text", "json", "md"),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			var out []string
			for _, c := range rules.Codes() {
				out = append(out, string(c))
			}
			return out, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return explainAll(sess.UI, sess.UI.Language())
			}
			return explainCode(sess.UI, strings.Join(args, " "))
		},
	}
}

// explainCode prints the page of a code, or the failures that match a message.
func explainCode(ui *console.UI, query string) error {
	if text, ok := explainID(query); ok {
		return exit.UsageError(text.Err())
	}
	code := rules.Code(strings.ToLower(strings.Trim(query, "`[] ")))
	if page, ok := rules.Explain(code, ui.Language()); ok {
		if ui.IsJSON() {
			return ui.JSON("Explanation", ExplanationDocument{code, page})
		}
		return ui.Raw(page)
	}
	if matches := rules.Search(query); len(matches) > 0 {
		return showMatches(ui, matches)
	}
	if near := similarCodes(string(code)); len(near) > 0 {
		return i18n.WithHint(exit.UsageError(i18n.Textf("unknown failure code %s; run `salvor explain` to list the codes", query).Err()), "%s",
			i18n.Textf("did you mean %s?", strings.Join(near, ", ")))
	}
	return i18n.WithHint(exit.Usagef("no known failure matches %q", query), "try fewer words, list the codes with `salvor explain`, or run `salvor diagnose`")
}

// maxMatches is how many matching failures are listed in text output.
const maxMatches = 10

// showMatches explains a single match and lists several. JSON output is always a list.
func showMatches(ui *console.UI, matches []rules.Code) error {
	switch {
	case ui.IsJSON():
		return ui.JSON("Explanations", CodesDocument{matches})
	case len(matches) == 1:
		return explainCode(ui, string(matches[0]))
	}
	listCodes(ui, matches[:min(len(matches), maxMatches)])
	if len(matches) > maxMatches {
		ui.Linef("… and %d more; add words to narrow the search", len(matches)-maxMatches)
	}
	ui.Printf("\n")
	return ui.Linef("Run `salvor explain CODE` for details, or `salvor diagnose` to find out which one applies.")
}

func listCodes(ui *console.UI, codes []rules.Code) {
	for _, c := range codes {
		ui.Printf("%-42s %s\n", c, c.Title().In(ui.Language()))
	}
}

// similarCodes returns up to three codes that resemble word, best first. Similarity is the
// Dice coefficient of their letter pairs.
func similarCodes(word string) []string {
	pairs := func(s string) map[string]bool {
		out := map[string]bool{}
		for i := range max(len(s)-1, 0) {
			out[s[i:i+2]] = true
		}
		return out
	}
	similarity := map[string]float64{}
	var out []string
	wordPairs := pairs(word)
	for _, c := range rules.Codes() {
		codePairs, shared := pairs(string(c)), 0
		for p := range wordPairs {
			if codePairs[p] {
				shared++
			}
		}
		similarity[string(c)] = 2 * float64(shared) / float64(len(codePairs)+len(wordPairs))
		if similarity[string(c)] >= 0.6 {
			out = append(out, string(c))
		}
	}
	slices.SortStableFunc(out, func(a, b string) int { return cmp.Compare(similarity[b], similarity[a]) })
	return out[:min(len(out), 3)]
}

// explainID recognizes a member ID in decimal, as etcd's JSON output has it, and returns a message
// that says how to read it.
func explainID(text string) (i18n.Text, bool) {
	id, ok, rounded := cluster.ReadDecimalID(text)
	switch {
	case !ok:
		return i18n.Text{}, false
	case rounded != nil:
		return i18n.Textf("%s looks like a member ID that was rounded to a floating-point number, as jq does. No member has the rounded ID, so etcd returns \"member not found\". Use the hexadecimal ID from `etcdctl member list -w table`", text), true
	}
	return i18n.Textf("%s is not a failure code. As a member ID it is %s in hexadecimal, the form that etcdctl and Salvor accept", text, id), true
}

func explainAll(ui *console.UI, lang i18n.Language) error {
	switch ui.Format {
	case "json":
		return ui.JSON("Explanations", CodesDocument{rules.Codes()})
	case "md":
		return ui.Raw(rules.Pages(lang))
	}
	listCodes(ui, rules.Codes())
	return nil
}
