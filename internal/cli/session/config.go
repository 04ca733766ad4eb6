package session

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// LoadConfig reads the file that --config names, or else the first one in the default locations.
func (sess *Session) LoadConfig() (cluster.Config, error) {
	path := sess.ConfigPath
	if path == "" {
		found, err := config.Find()
		if err != nil {
			return cluster.Config{}, i18n.WithHint(err, "run `salvor init` to discover the etcd members on this host and write salvor.yaml, or pass --config with the path of an existing file")
		}
		path = found
	}
	cfg, err := config.Load(path)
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
	if len(moves) == 0 {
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
		fmt.Fprintln(sess.UI.Err, i18n.New("readdress.saved", path, previousFile, moves).In(sess.UI.Language()))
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
