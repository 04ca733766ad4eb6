package command

import (
	"encoding/json"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/workflow/protect"
)

// ProtectCheck returns the hidden command that runs one agentsetup.Check on an agent's host.
func ProtectCheck(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use: "check-agent CHECK", Hidden: true, Args: cobra.ExactArgs(1),
		Short: "Run one check of the agent on this host",
		RunE: func(c *cobra.Command, args []string) error {
			cfg, err := sess.LoadConfig()
			if err == nil {
				sess.UseAgents(cfg)
				err = protect.Check(c.Context(), sess.Workflow(), cfg, agentsetup.Check(args[0]))
			}
			if err == nil || !sess.UI.IsJSON() {
				return err
			}
			failure := i18n.ErrorText(err)
			if hint := i18n.Hint(err); !hint.IsZero() {
				failure = i18n.Join([]i18n.Text{failure, hint}, "; ")
			}
			return errors.Join(err, json.NewEncoder(sess.UI.Out).Encode(agentsetup.CheckResult{Failure: failure}))
		},
	}
}
