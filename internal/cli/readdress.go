package cli

import (
	"fmt"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// readdressed returns the configuration with the addresses of --readdress.
func readdressed(cfg cluster.Config, pairs []string) (cluster.Config, error) {
	if len(pairs) == 0 {
		return cfg, nil
	}
	moves, err := cluster.ParseMoves(pairs)
	if err != nil {
		return cfg, usageError{i18n.Errorf("--readdress: %w", err)}
	}
	if cfg, err = cfg.Moved(moves); err != nil {
		return cfg, err
	}
	if err := config.Validate(cfg); err != nil {
		return cfg, usageError{i18n.Errorf("--readdress: %w", err)}
	}
	return cfg, nil
}

// saveMoves writes the new addresses into salvor.yaml.
func (a *app) saveMoves(moves cluster.Moves) (err error) {
	if len(moves) == 0 {
		return nil
	}
	path := a.configPath
	if path == "" {
		if path, err = config.Find(); err != nil {
			return err
		}
	}
	kept, err := config.SaveMoves(path, moves)
	if kept != "" {
		fmt.Fprintln(a.err, i18n.New("readdress.saved", path, kept, moves).In(a.language()))
	}
	return err
}

// revertMoves restores the old addresses in salvor.yaml after the rollback of a case.
func (a *app) revertMoves(caseName string) error {
	_, p, err := a.workflow().OpenPlan(caseName)
	if err != nil {
		return err
	}
	return a.saveCaseMoves(p, p.Config.Moves.Reverse())
}

// saveCaseMoves is saveMoves for a stored plan. Such a plan has its own configuration, so
// salvor.yaml may be missing or describe a different cluster.
func (a *app) saveCaseMoves(p plan.Plan, moves cluster.Moves) error {
	if len(moves) == 0 {
		return nil
	}
	if cfg, _ := a.loadConfig(); cfg.Cluster != p.Config.Cluster {
		return nil
	}
	return a.saveMoves(moves)
}
