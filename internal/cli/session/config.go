package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// UseDiscovered makes cfg the session's configuration. No salvor.yaml is read or updated afterwards.
func (sess *Session) UseDiscovered(cfg cluster.Config) {
	sess.ssh.discovered = &cfg
	sess.ssh.loaded.Store(&cfg)
}

// CaseConfig returns the path at which a case keeps a configuration that was discovered for it.
func (sess *Session) CaseConfig(caseName string) string {
	return filepath.Join(sess.Cases, caseName, "salvor.yaml")
}

// lastCaseConfig returns the path of the newest configuration that a case has kept, or "".
func (sess *Session) lastCaseConfig() string {
	kept, _ := filepath.Glob(sess.CaseConfig("*"))
	return slices.Max(append(kept, "")) // case names start with a timestamp
}

// FallBackOnLastRecovery selects the configuration of the last recovery if there is no other. It is for
// commands that only read, because that may not be the cluster that the operator means.
func (sess *Session) FallBackOnLastRecovery() {
	if kept := sess.lastCaseConfig(); kept != "" && sess.ConfigFile() == "" {
		sess.ConfigPath = kept
		sess.UI.Noticef("There is no salvor.yaml, so this is the cluster of the last recovery. For other commands, add --config %s", cmdline.QuoteShell(kept))
	}
}

// explainNoConfig says how to get a configuration.
func (sess *Session) explainNoConfig(err error) error {
	if kept := sess.lastCaseConfig(); kept != "" {
		return i18n.WithHint(err, "for the cluster of the last recovery, add --config %s; for another, run `salvor setup init --host NAME`", cmdline.QuoteShell(kept))
	}
	return i18n.WithHint(err, "run `salvor setup init --host NAME` to discover the cluster and write salvor.yaml, or pass --config with the path of an existing file")
}

// LoadConfig reads the file that --config names, or else the first one in the default locations.
// It returns a refusal if that cluster lacks what the command needs.
func (sess *Session) LoadConfig() (cluster.Config, error) {
	cfg, err := sess.readConfig()
	if err != nil {
		return cfg, err
	}
	if err := sess.Need.Check(cfg.Profile()); err != nil {
		return cluster.Config{}, err
	}
	sess.ssh.loaded.Store(&cfg)
	return cfg, nil
}

func (sess *Session) readConfig() (cluster.Config, error) {
	if sess.ssh.discovered != nil {
		return *sess.ssh.discovered, nil
	}
	path := sess.ConfigPath
	if path == "" {
		found, err := config.Find()
		if err != nil {
			return cluster.Config{}, sess.explainNoConfig(err)
		}
		path = found
	}
	cfg, err := config.LoadContext(cmp.Or(sess.command, context.Background()), path)
	if errors.Is(err, fs.ErrPermission) {
		err = i18n.WithHint(err, "run salvor as root, or as a user who can read the file")
	}
	return cfg, err
}

// ConfigFile returns the path of the configuration that LoadConfig reads, or "" if there is none.
func (sess *Session) ConfigFile() string {
	if sess.ConfigPath != "" {
		return sess.ConfigPath
	}
	path, _ := config.Find()
	return path
}

// SaveMoves writes the new addresses into salvor.yaml.
func (sess *Session) SaveMoves(moves cluster.Moves) (err error) {
	if len(moves) == 0 || sess.ssh.discovered != nil {
		return nil
	}
	path := sess.ConfigPath
	if path == "" {
		if path, err = config.Find(); err != nil {
			return err
		}
	}
	previousFile, err := config.SaveMoves(path, moves)
	if previousFile != "" {
		fmt.Fprintln(sess.UI.Err, i18n.New("readdress.saved",
			"Applied %[3]s to %[1]s. The previous file is kept as %[2]s.", path, previousFile, moves).In(sess.UI.Language()))
	}
	return err
}

// SaveCaseMoves is SaveMoves for a stored plan. Such a plan has its own configuration, so
// salvor.yaml may be missing or describe a different cluster.
func (sess *Session) SaveCaseMoves(p plan.Plan, moves cluster.Moves) error {
	if len(moves) == 0 {
		return nil
	}
	if cfg, _ := sess.LoadConfig(); cfg.Cluster != p.Config.Cluster {
		return nil
	}
	return sess.SaveMoves(moves)
}
