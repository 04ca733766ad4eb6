// Package flags defines the groups of flags that several commands share, and opens what they
// select: a vault, a source of objects, or the configuration to observe with.
package flags

import (
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// AbsolutePath makes a relative path absolute, so that it can be stored in a configuration file.
// It keeps a leading "~".
func AbsolutePath(path string) string {
	if path == "" || filepath.IsAbs(path) || path[0] == '~' {
		return path
	}
	dir, err := os.Getwd()
	if err != nil {
		return path
	}
	return filepath.Join(dir, path)
}

// AddPostRestore adds the flags that skip the steps after a restore.
func AddPostRestore(sess *session.Session, c *cobra.Command) {
	c.Flags().BoolVar(&sess.NoQuarantine, "no-quarantine", false, "do not suspend controllers and operators after restoring older data")
	c.Flags().BoolVar(&sess.NoCanary, "no-canary", false, "skip the canary pods after a restore, and the restarts that they can trigger")
}

// AddRebuild adds the flag that selects how the members get their data.
func AddRebuild(sess *session.Session, c *cobra.Command) {
	c.Flags().Func("rebuild", "`MEMBERS` to build before serving: all, or one that the others join (default: one if the db is over 100 MiB)", func(text string) error {
		if sess.Rebuild = plan.Rebuild(text); sess.Rebuild != plan.RebuildAll && sess.Rebuild != plan.RebuildOne {
			return i18n.Errorf("expected all or one")
		}
		return nil
	})
}
