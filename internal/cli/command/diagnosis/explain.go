package diagnosis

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

// CodesDocument lists the finding codes that have an explanation.
type CodesDocument struct {
	Codes []rules.Code `json:"codes"`
}

// ExplainCommand returns `salvor explain`.
func ExplainCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "explain [CODE]",
		Short:   "Explain a finding: what it means, what fixes it, and what to avoid",
		Long:    `Explain a finding code that "salvor diagnose" has reported. Without CODE, list all codes.`,
		Args:    cobra.MaximumNArgs(1),
		PreRunE: sess.Formats("text", "json", "md"),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			var out []string
			for _, c := range rules.Codes() {
				out = append(out, string(c))
			}
			return out, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			lang := sess.UI.Language()
			if len(args) == 0 {
				return explainAll(sess.UI, lang)
			}
			if text, ok := explainID(args[0]); ok {
				return exit.UsageError(text.Err())
			}
			code := rules.Code(strings.ToLower(strings.Trim(args[0], "`[] ")))
			page, ok := rules.Explain(code, lang)
			if !ok {
				err := exit.UsageError(i18n.New("page.unknown", args[0]).Err())
				if near := similarCodes(string(code)); len(near) > 0 {
					return i18n.WithHint(err, "%s", i18n.New("page.near", strings.Join(near, ", ")))
				}
				return err
			}
			if sess.UI.IsJSON() {
				return sess.UI.JSON("Explanation", ExplanationDocument{code, page})
			}
			return sess.UI.Raw(page)
		},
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
		return i18n.New("page.id-rounded", text), true
	}
	return i18n.New("page.id-decimal", text, id), true
}

func explainAll(ui *console.UI, lang i18n.Language) error {
	switch ui.Format {
	case "json":
		return ui.JSON("Explanations", CodesDocument{rules.Codes()})
	case "md":
		return ui.Raw(rules.Pages(lang))
	}
	for _, c := range rules.Codes() {
		ui.Printf("%-42s %s\n", c, i18n.New("title."+string(c)).In(lang))
	}
	return nil
}
