package flags

import (
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/humantime"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
)

// Time parses the value of a time flag. An empty value returns the zero time.
func Time(name, value string) (time.Time, error) {
	if value == "" {
		return time.Time{}, nil
	}
	t, err := humantime.Parse(value, time.Now())
	if err != nil {
		return t, exit.Usagef("--%s %w", name, err)
	}
	return t, nil
}

// AcceptHumanTimes makes c read times and durations like every other command. The placeholders in
// its help say where they are. A duration flag also accepts forms such as 1d and "10 minutes". A
// TIME flag, and the time in a SOURCE flag or argument, is made absolute before c runs, so that it
// does not move while the cluster is observed.
func AcceptHumanTimes(ui *console.UI, c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if placeholder, _ := pflag.UnquoteUsage(f); strings.EqualFold(placeholder, "duration") {
			f.Value = humanDuration{f.Value}
			if f.DefValue == "0s" {
				f.DefValue = "0" // keeps the default out of the help
			}
		}
	})
	if run := c.RunE; run != nil {
		c.RunE = func(c *cobra.Command, args []string) error {
			if err := (timeResolver{ui, time.Now()}).resolveAll(c, args); err != nil {
				return err
			}
			return run(c, args)
		}
	}
}

// humanDuration extends a flag that accepts Go's durations.
type humanDuration struct{ pflag.Value }

// Set implements pflag.Value.
func (v humanDuration) Set(text string) error {
	if v.Value.Set(text) == nil {
		return nil
	}
	d, err := humantime.ParseDuration(text)
	if err != nil {
		return err
	}
	return v.Value.Set(d.String())
}

// timeResolver makes times absolute, and prints how it understood them. It leaves invalid values
// for the command to report.
type timeResolver struct {
	ui  *console.UI
	now time.Time
}

// resolveAll changes c's flags and args in place.
func (r timeResolver) resolveAll(c *cobra.Command, args []string) (err error) {
	if dash := c.ArgsLenAtDash(); dash > 0 {
		args = args[:dash] // the rest belongs to another program
	}
	if strings.Contains(c.Use, "SOURCE") || strings.Contains(c.Use, "vault:") {
		for i := range args {
			args[i] = r.source(args[i])
		}
	}
	resolvers := map[string]func(string) string{"TIME": r.time, "SOURCE": r.source}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		placeholder, _ := pflag.UnquoteUsage(f)
		if resolve, ok := resolvers[placeholder]; ok && err == nil && f.Value.Type() == "string" {
			err = f.Value.Set(resolve(f.Value.String()))
		}
	})
	return err
}

func (r timeResolver) time(text string) string {
	t, err := humantime.Parse(text, r.now)
	if err != nil || humantime.IsAbsolute(text) {
		return text
	}
	r.ui.Noticef("%q means %s", text, t.Format("2006-01-02 15:04:05 -07:00"))
	return t.Format(time.RFC3339Nano)
}

func (r timeResolver) source(text string) string {
	backup, point, ok := strings.Cut(text, "@")
	if !ok || cluster.ParseSource(text).Kind != cluster.SourceVault {
		return text
	}
	return backup + "@" + r.time(point)
}
