package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/workflow/export"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

func (a *app) exportCommand() *cobra.Command {
	var s sourceFlags
	var o export.Options
	var to string
	var recipients []string
	c := &cobra.Command{
		Use:   "export SOURCE --to FOLDER",
		Short: "Write the objects of a backup as manifests, for git and kubectl apply",
		Long: `Export writes one file an object: definitions/, cluster/ and namespaces/, in the order
in which they have to be applied. What an API server or a controller sets or makes by
itself is left out. So are Secrets, unless --recipient says who may open them: then
each is sealed as a text that age opens.

` + sourceHelp + `

Example:
  salvor export vault:newest --to manifests/
  age -d -i KEY.txt manifests/namespaces/shop/secrets/password.yaml.age | kubectl apply -f -

` + exitCodes,
		Args: args(cobra.ExactArgs(1)),
	}
	s.addFlags(c)
	f := c.Flags()
	f.StringVar(&to, "to", "", "the folder to write: a new one, or a git repository without files")
	f.StringSliceVarP(&o.Namespaces, "namespace", "n", nil, "only these namespaces")
	f.StringArrayVar(&recipients, "recipient", nil, "seal Secrets for this age or SSH key; may be repeated")
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text", "json"); err != nil {
			return err
		}
		if to == "" {
			return usageError{i18n.Errorf("say where to: --to FOLDER")}
		}
		for _, text := range recipients {
			r, err := crypt.ParseRecipient(text)
			if err != nil {
				return usageError{i18n.Errorf("--recipient: %w", err)}
			}
			o.Recipients = append(o.Recipients, r)
		}
		source, err := a.openSource(c, list[0], &s)
		if err != nil {
			return err
		}
		defer source.Close()
		r, err := export.To(c.Context(), source, to, o)
		if err != nil {
			return err
		}
		return a.showExport(source.Moment(), r)
	}
	return c
}

// exported is the JSON document of an export.
type exported struct {
	Source objects.Moment `json:"source"`
	export.Result
}

func (a *app) showExport(m objects.Moment, r export.Result) error {
	if a.output == "json" {
		return report.JSON(a.out, "Export", exported{m, r})
	}
	if err := a.line("%s written to %s, of %s", i18n.Count(r.Written, "object"), r.Folder, shown(m)); err != nil {
		return err
	}
	left := map[recreate.Why]int{}
	for _, l := range r.Left {
		left[l.Why]++
		if l.Why == recreate.WhyUnreadable {
			a.remark("LACKS     %s %s: %s", l.Kind, strings.TrimPrefix(l.Namespace+"/"+l.Name, "/"), l.Error)
		}
	}
	if n := left[export.WhySecret]; n > 0 {
		if err := a.line("%s left out: --recipient age1… seals them into the folder", i18n.Count(n, "Secret")); err != nil {
			return err
		}
	}
	if n := len(r.Left) - left[export.WhySecret] - left[recreate.WhyUnreadable]; n > 0 {
		if err := a.line("%s left out, which a cluster makes by itself; -o json lists them", i18n.Count(n, "object")); err != nil {
			return err
		}
	}
	return a.line("Next: cd %s && for part in %s; do kubectl apply --server-side -R -f $part; done", cmdline.QuoteShell(r.Folder), strings.Join(r.Parts, " "))
}
