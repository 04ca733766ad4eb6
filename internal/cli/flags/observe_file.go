package flags

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
)

// SelectsCluster reports whether a flag of AddClusterFlags is set, other than --identity.
func (s *Observe) SelectsCluster() bool { return s.Discovers() || len(s.vault.Targets) > 0 }

// Identity returns the absolute path in --identity, or "".
func (s *Observe) Identity() string { return AbsolutePath(s.vault.identity) }

// UseFile makes sure that the session's configuration is a file, which other commands can use.
// If the cluster is discovered or the flags change it, UseFile writes one next to the cases.
func (s *Observe) UseFile(ctx context.Context, sess *session.Session) error {
	cfg, err := s.findConfig(ctx, sess, ForRepair) // a recovery trusts a file, so it must not lack members
	if err == nil {
		cfg, err = s.applyVaultFlags(cfg)
	}
	if err != nil || s.discovered == nil && !s.SelectsCluster() {
		return err
	}
	if err := os.MkdirAll(sess.Cases, 0o700); err != nil {
		return err
	}
	path := filepath.Join(sess.Cases, fmt.Sprintf("salvor-%s.yaml", time.Now().UTC().Format("20060102T150405.000Z")))
	if _, err := config.Save(path, cfg, config.SaveOptions{}); err != nil {
		return err
	}
	sess.ConfigPath = path
	sess.UI.Noticef("saved the configuration of %s as %s", cfg.Cluster, path)
	return nil
}
