package run

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
)

// config returns the plan's configuration with the secrets that a plan does not store.
func (r *Runner) config() cluster.Config { return redact.Restore(r.plan.Config, r.Fleet.Config) }

// checkSecrets fails if the plan starts a member whose environment is incomplete.
func (r *Runner) checkSecrets() error {
	cfg := r.config()
	for _, s := range r.plan.Steps {
		m, _ := cfg.Member(s.Action.Traits().Enables.Member)
		if missing := redact.Withheld(m); len(missing) > 0 {
			return i18n.WithHint(i18n.Errorf("member %s cannot be started without %s, which a case does not store", m.Name, strings.Join(missing, ", ")),
				"run the same command with --config and the salvor.yaml that has this member's run.process.env")
		}
	}
	return nil
}
