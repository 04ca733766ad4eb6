package help

import (
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
)

// Args wraps a cobra argument validator so that it returns usage errors.
func Args(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if err := check(c, args); err != nil {
			return i18n.WithHint(ParseError(withSuggestions(c, args, err)), "run `%s --help` for usage", c.CommandPath())
		}
		return nil
	}
}

// withSuggestions adds similar names to the error for an unknown subcommand. cobra does that only
// at the top level.
func withSuggestions(c *cobra.Command, args []string, err error) error {
	if len(args) == 0 || !strings.HasPrefix(err.Error(), "unknown command") {
		return err
	}
	c.SuggestionsMinimumDistance = 2
	names := c.SuggestionsFor(args[0])
	if len(names) == 0 {
		names = commandsNamed(c.Root(), args[0])
	}
	if len(names) == 0 {
		return err
	}
	return i18n.Errorf("unknown command %s for %s\n\nDid you mean this?\n%s",
		strconv.Quote(args[0]), strconv.Quote(c.CommandPath()), "\t"+strings.Join(names, "\n\t")+"\n")
}

// commandsNamed returns the paths of the listed commands below c that have a name.
func commandsNamed(c *cobra.Command, name string) (paths []string) {
	for _, sub := range c.Commands() {
		if sub.Hidden {
			continue
		}
		if sub.Name() == name {
			paths = append(paths, sub.CommandPath())
		}
		paths = append(paths, commandsNamed(sub, name)...)
	}
	return paths
}

// ParseError turns an error from cobra or pflag into a translatable usage error. cobra's errors
// have no types, so they are recognized by their text. One that is not recognized stays in English.
func ParseError(err error) error {
	var m []string // the submatches of the last pattern tried
	matches := func(pattern string) bool {
		m = regexp.MustCompile("(?s)^" + pattern + "$").FindStringSubmatch(err.Error())
		return m != nil
	}
	cause := errors.Unwrap(err)
	switch {
	case matches(`unknown command (".*") for (".*")\n\nDid you mean this\?\n(.*)`):
		err = i18n.Errorf("unknown command %s for %s\n\nDid you mean this?\n%s", m[1], m[2], m[3])
	case matches(`unknown command (".*") for (".*")`):
		err = i18n.Errorf("unknown command %s for %s", m[1], m[2])
	case matches(`unknown flag: (.*)`):
		err = i18n.Errorf("unknown flag: %s", m[1])
	case matches(`unknown shorthand flag: (.*) in (.*)`):
		err = i18n.Errorf("unknown shorthand flag: %s in %s", m[1], m[2])
	case matches(`flag needs an argument: ('.*') in (.*)`):
		err = i18n.Errorf("flag needs an argument: %s in %s", m[1], m[2])
	case matches(`flag needs an argument: (.*)`):
		err = i18n.Errorf("flag needs an argument: %s", m[1])
	case matches(`bad flag syntax: (.*)`):
		err = i18n.Errorf("bad flag syntax: %s", m[1])
	case cause != nil && matches(`invalid argument (".*") for ("-[^"]*") flag: .*`):
		err = i18n.Errorf("invalid argument %s for %s flag: %w", m[1], m[2], cause)
	case matches(`invalid argument (".*") for (".*")`):
		err = i18n.Errorf("invalid argument %s for %s", m[1], m[2])
	case matches(`accepts (\d+) arg\(s\), received (\d+)`):
		err = i18n.Errorf("accepts %s arg(s), received %s", m[1], m[2])
	case matches(`accepts at most (\d+) arg\(s\), received (\d+)`):
		err = i18n.Errorf("accepts at most %s arg(s), received %s", m[1], m[2])
	case matches(`accepts between (\d+) and (\d+) arg\(s\), received (\d+)`):
		err = i18n.Errorf("accepts between %s and %s arg(s), received %s", m[1], m[2], m[3])
	case matches(`requires at least (\d+) arg\(s\), only received (\d+)`):
		err = i18n.Errorf("requires at least %s arg(s), only received %s", m[1], m[2])
	}
	return exit.UsageError(err)
}
