package command

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/workflow/export"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// exportOptions holds the flags of `salvor backup export`.
type exportOptions struct {
	source     flags.Source
	export     export.Options
	rewrite    rewriteFlags
	to         string
	recipients []string
}

// Export returns `salvor backup export`.
func Export(sess *session.Session) *cobra.Command {
	var o exportOptions
	c := &cobra.Command{
		Use:   "export SOURCE --to DIR",
		Short: "Export the objects of a backup as manifests for Git or kubectl apply",
		Long: `Write one file per object into definitions/, cluster/ and namespaces/, which must
be applied in that order. Fields and objects that the API server or a controller
generates are omitted. Secrets are omitted too, unless you pass --recipient: then
each one is encrypted with age.

` + flags.SourceHelp,
		Args: cobra.ExactArgs(1),
	}
	o.source.AddFlags(c)
	o.source.AddSkipHashCheck(c)
	f := c.Flags()
	f.StringVar(&o.to, "to", "", "output directory; must be new, or a Git repository without files")
	f.StringSliceVarP(&o.export.Namespaces, "namespace", "n", nil, "export only these namespaces")
	f.StringArrayVar(&o.recipients, "recipient", nil, "encrypt Secrets to this age or SSH public key; may be repeated")
	f.BoolVar(&o.export.DryRun, "dry-run", false, "show what would be exported without writing it")
	o.rewrite.add(c)
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if o.export.Rules, err = o.rewrite.rules(c.Context()); err != nil {
			return err
		}
		if o.to == "" && !o.export.DryRun {
			return exit.Usagef("no output directory specified: pass --to DIR")
		}
		for _, text := range o.recipients {
			r, err := crypt.ParseRecipient(text)
			if err != nil {
				return exit.Usagef("--recipient: %w", err)
			}
			o.export.Recipients = append(o.export.Recipients, r)
		}
		source, err := o.source.Open(sess, c, args[0])
		if err != nil {
			return err
		}
		defer source.Close()
		if err := caserun.ApproveSigner(c.Context(), sess.UI, source.Info().UntrustedSigner); err != nil {
			return err
		}
		r, err := export.To(c.Context(), source, o.to, o.export)
		if err != nil {
			return err
		}
		return exit.IfFindings(len(source.Info().Unread) > 0, showExport(sess.UI, source.Info(), r, o.export.DryRun))
	}
	return c
}

// ExportDocument is the result of an export.
type ExportDocument struct {
	Source objects.Info `json:"source"`
	export.Result
}

func showExport(ui *console.UI, info objects.Info, r export.Result, dryRun bool) error {
	if ui.IsJSON() {
		return ui.JSON("Export", ExportDocument{info, r})
	}
	if count := i18n.Plural(r.Written, "%d object", "%d objects"); dryRun {
		ui.Linef("%s would be written from %s", count, describeSource(info))
	} else {
		ui.Linef("%s written to %s from %s", count, r.Dir, describeSource(info))
	}
	if info.Unproven != "" {
		ui.Linef("The export is UNPROVEN: %s", info.UnprovenText)
	}
	omitted := map[recreate.Why]int{}
	for _, l := range r.Left {
		omitted[l.Why]++
		if l.Why == recreate.WhyUnreadable {
			ui.Noticef("MISSING   %s %s: %s", l.Kind, strings.TrimPrefix(l.Namespace+"/"+l.Name, "/"), l.Err)
		}
	}
	if n := omitted[export.WhySecret]; n > 0 {
		ui.Linef("%s omitted: pass --recipient age1… to export Secrets encrypted", i18n.Plural(n, "%d Secret", "%d Secrets"))
	}
	if n := omitted[recreate.WhyExcluded]; n > 0 {
		ui.Linef("%s excluded", i18n.Plural(n, "%d object", "%d objects"))
	}
	if n := len(r.Left) - omitted[recreate.WhyExcluded] - omitted[export.WhySecret] - omitted[recreate.WhyUnreadable]; n > 0 {
		ui.Linef("%s omitted that Kubernetes generates itself; -o json lists them", i18n.Plural(n, "%d object", "%d objects"))
	}
	if r.WithoutStatus > 0 {
		ui.Linef("The status of custom resources (%d) is omitted, because kubectl apply ignores it; salvor undelete restores it", r.WithoutStatus)
	}
	if err := effectsSection(ui, r.Rewritten).write(ui, ui.Out, namesShown, false); err != nil || dryRun {
		return err
	}
	if r.Sealed > 0 {
		ui.Linef("To apply the Secrets, set KEY to the absolute path of the private key")
	}
	return ui.Linef("Next: %s", r.ApplyCommand())
}
