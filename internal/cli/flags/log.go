package flags

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/session"
)

// WithLog adds --log-level and --log-format to a command that runs unattended, and returns it.
func WithLog(sess *session.Session, c *cobra.Command) *cobra.Command {
	o := &sess.UI.LogOptions
	c.Flags().Func("log-level", "lowest `LEVEL` to log: debug, info, warn or error (default: info)", func(level string) error {
		if o.Level.UnmarshalText([]byte(level)) != nil {
			return i18n.Errorf("use debug, info, warn or error")
		}
		return nil
	})
	c.Flags().Func("log-format", "`FORMAT` of the log on standard error: text or json (default: text)", func(format string) error {
		o.JSON = format == "json"
		if !o.JSON && format != "text" {
			return i18n.Errorf("use text or json")
		}
		return nil
	})
	return c
}
