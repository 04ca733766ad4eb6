package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/workflow"
)

func (a *app) resumeCommand() *cobra.Command {
	var from string
	c := &cobra.Command{
		Use:   "resume [CASE]",
		Short: "Go on with a run that was interrupted",
		Long: `Resume asks of every step whether it was done before it does anything. What was
started and has ended since is started again. A machine
that cannot be reached any more is gone on without, as long as a quorum of the
members can be had; resume again when it is back. CASE is
a case folder or its name; without it, the one case that was interrupted. When
the folder is gone with the machine that held it, the mirror is taken that the
hosts keep (salvor.yaml is needed then); --from says which host's.

` + exitCodes,
		Args: args(cobra.MaximumNArgs(1)),
	}
	c.Flags().StringVar(&from, "from", "", "take the case from the mirror on this host")
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text", "json"); err != nil {
			return err
		}
		a.outlive() // this case was agreed to
		w, name := a.workflow(), ""
		if len(list) > 0 {
			name = list[0]
		}
		name, err := w.CaseToResume(c.Context(), name, from)
		if err != nil {
			return err
		}
		folder, p, err := w.OpenPlan(name)
		if err != nil {
			return err
		}
		if entries, err := casefile.ReadJournal(folder.Path(casefile.JournalFile)); err != nil {
			return err
		} else if !casefile.Accepted(entries) {
			return i18n.WithHint(i18n.Errorf("case %s was never agreed to", folder.Name()), "`salvor apply %s` asks and carries it out", folder.Dir)
		}
		fleet, err := w.Fleet(p.Config)
		if err != nil {
			return err
		}
		defer fleet.Close()
		if err := workflow.CatchUp(c.Context(), fleet, folder, p); err != nil {
			return err
		}
		if err := w.Resumable(c.Context(), fleet, folder, p); err != nil {
			return err
		}
		r, err := w.Finish(c.Context(), fleet, workflow.Result{Plan: p, Folder: folder}, "", a.showProgress)
		return errors.Join(a.showResult(r), err)
	}
	return c
}
