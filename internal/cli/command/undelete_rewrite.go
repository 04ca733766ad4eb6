package command

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/userfile"
	"github.com/salvor-project/salvor/internal/base/yamllimit"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/kube/patch"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/rewrite"
)

// rewriteFlags holds the exclusions, mappings and patches, which undelete and export share.
type rewriteFlags struct {
	options    rewrite.Options
	patchFiles []string
}

func (r *rewriteFlags) add(c *cobra.Command) {
	f, o := c.Flags(), &r.options
	f.StringSliceVar(&o.Exclude, "exclude", nil, "leave out these `OBJECTS`: KIND, KIND/NAME or KIND/NAMESPACE/NAME")
	f.StringSliceVar(&o.ExcludeNamespaces, "exclude-namespace", nil, "leave out these namespaces")
	f.StringVar(&o.ExcludeSelector, "exclude-selector", "", "leave out the objects that match this label selector")
	f.StringSliceVar(&o.Namespaces, "map-namespace", nil, "rename a namespace and the references to it, as `OLD=NEW`")
	f.StringSliceVar(&o.StorageClasses, "map-storage-class", nil, "use another storage class, as `OLD=NEW`")
	f.StringSliceVar(&o.Registries, "map-registry", nil, "pull images from another registry or path, as `OLD=NEW`")
	f.StringArrayVar(&r.patchFiles, "patch-file", nil, "apply the JSON patches and merge patches in this `FILE`")
}

// rules reads the patch files and validates the flags.
func (r rewriteFlags) rules(ctx context.Context) (rewrite.Rules, error) {
	for _, file := range r.patchFiles {
		text, err := userfile.Read(ctx, file, yamllimit.MaxFile)
		if ctx.Err() != nil {
			return rewrite.Rules{}, ctx.Err()
		}
		patches, parseErr := patch.Parse(text)
		if err = cmp.Or(err, parseErr); err != nil {
			return rewrite.Rules{}, exit.UsageError(errors.Join(userfile.CheckYAMLCharacters(file, userfile.Decode(text)), i18n.Errorf("--patch-file %s: %w", file, err)))
		}
		r.options.Patches = append(r.options.Patches, patches...)
	}
	rules, err := rewrite.New(r.options)
	if err != nil {
		return rules, exit.UsageError(err)
	}
	return rules, nil
}

// effectsSection counts the objects of each rule, and then lists the fields that change.
func effectsSection(ui *console.UI, all []rewrite.Effect) previewSection {
	s := previewSection{head: ui.Sprintf("MAPPED OR PATCHED: %d", len(all))}
	counts := map[string]int{}
	var changed []recreate.Tried
	for _, e := range all {
		for _, rule := range e.Rules {
			counts[rule]++
		}
		if len(e.Fields) > 0 {
			changed = append(changed, recreate.Tried{Ref: e.Ref, Differences: e.Fields})
		}
	}
	if len(all) > 0 {
		s.add(report.MarkNone, formatCounts(counts))
		s.add(report.MarkNone, describeDifferences(ui, changed)...)
	}
	return s
}
