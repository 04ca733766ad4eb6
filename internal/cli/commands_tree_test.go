package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/help"
	"github.com/salvor-project/salvor/internal/cli/session"
)

func commandTree() *cobra.Command {
	root := newRoot(&session.Session{UI: &console.UI{}, Version: version})
	root.InitDefaultCompletionCmd()
	return root
}

// listedBelow returns the commands that a reader can reach from c's help, in that order.
func listedBelow(c *cobra.Command) (all []*cobra.Command) {
	for _, sub := range c.Commands() {
		if help.Listed(sub) {
			all = append(append(all, sub), listedBelow(sub)...)
		}
	}
	return all
}

// visibleFlags returns the flags that c defines and shows.
func visibleFlags(c *cobra.Command) (all []*pflag.Flag) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			all = append(all, f)
		}
	})
	return all
}

func TestCommandListIsShortAndComplete(t *testing.T) {
	root := commandTree()
	usage := root.UsageString()
	if n := len(regexp.MustCompile(`(?m)^  [a-z-]+ +[A-Z]`).FindAllString(usage, -1)); n < 10 || n > 18 {
		t.Errorf("got %d commands, want about 15:\n%s", n, usage)
	}
	if strings.Index(usage, "\n  diagnose ") > strings.Index(usage, "\n  case ") {
		t.Errorf("want the commands in order of use, got:\n%s", usage)
	}
	for _, c := range root.Commands() {
		isSame := func(listed *cobra.Command) bool { return help.ShortPath(listed) == c.CommandPath() }
		if !c.Hidden && c.Name() != "completion" && !slices.ContainsFunc(listedBelow(root), isSame) {
			t.Errorf("no help lists %s", c.CommandPath())
		}
	}
}

// TestCommandExamples checks that each command has an example of itself, and that all examples parse.
func TestCommandExamples(t *testing.T) {
	invocation := regexp.MustCompile(`(?m)^  (?:sudo )?salvor ([^>|\n]*)`)
	for _, c := range listedBelow(commandTree()) {
		t.Run(c.CommandPath(), func(t *testing.T) {
			showsItself := false
			for _, m := range invocation.FindAllStringSubmatch(strings.ReplaceAll(c.Example, "\\\n", ""), -1) {
				runs := parseExample(t, m[1])
				showsItself = showsItself || help.ShortPath(runs) == help.ShortPath(c) || runs.Parent().CommandPath() == c.CommandPath()
			}
			if !showsItself {
				t.Error("no example runs this command: add one to help/examples.txt")
			}
		})
	}
}

// parseExample checks a command line without running it, and returns its command.
func parseExample(t *testing.T, line string) *cobra.Command {
	t.Helper()
	c, rest, err := commandTree().Find(cmdline.Words(line))
	check(t, err)
	check(t, c.ParseFlags(rest))
	check(t, c.ValidateArgs(c.Flags().Args()))
	if c.PreRunE != nil { // checks the output format
		check(t, c.PreRunE(c, c.Flags().Args()))
	}
	c.Flags().Visit(func(f *pflag.Flag) {
		if f.Hidden {
			t.Errorf("salvor %s uses the hidden flag --%s", line, f.Name)
		}
		if placeholder, _ := pflag.UnquoteUsage(f); placeholder == "TIME" {
			_, err := flags.Time(f.Name, f.Value.String())
			check(t, err)
		}
	})
	return c
}

// flagMeanings has a pattern for each flag that commands describe in different words. Every
// description must match it.
var flagMeanings = map[string]string{
	"accept-loss": "`LOSS`",
	"all":         "^(list|check|restore) all ",
	"at":          "`TIME`",
	"budget":      "^timeout ",
	"context":     "cluster of this context",
	"data-dir":    "^data dir",
	"dry-run":     "show .*without",
	"programs":    "^`DIR` with the kube-apiserver ",
	"every":       "^interval ",
	"fail-on":     "at this (severity|grade) or worse",
	"for":         "for this long|`DURATION`",
	"force":       "even if|despite|replace an existing",
	"gone":        "confirm .*(lost for good|powered off)",
	"host":        `\[user@\]host\[:port\]`,
	"identity":    "private key.* backups",
	"jump":        "^SSH jump host",
	"known-hosts": "^SSH known_hosts file",
	"kubeconfig":  "kubeconfig",
	"max-age":     "at most this old",
	"name":        "cluster name|name of a cluster|^name of the member$", // snapshot restore has etcdutl's flags
	"namespace":   "only .*namespace",
	"new-cluster": "^the cluster was rebuilt",
	"recipient":   "age or SSH public key",
	"revision":    "this revision",
	"rewind":      "downgrade of this `CASE` took away",
	"since":       "`TIME`",
	"conflict":    "^what to do .*: skip",
	"scenario":    "scenario",
	"scratch":     "^directory for .*cop(y|ies)",
	"snapshot":    "snapshot",
	"source":      "`SOURCE`",
	"ssh-key":     "^SSH private key",
	"target":      "target",
	"to":          "file to write|^write .* file|^output directory",
	"trust":       "verification keys",
	"verbose":     "show ",
	"wait":        "^how long to wait ",
	"wal-dir":     "^WAL directory",
	"within":      "certificate.* within this `DURATION`",
	"yes":         "^do not prompt",

	"skip-hash-check": "sha256 trailer|fails its checksum",
}

func TestCommandFlagsMeanOneThing(t *testing.T) {
	first := map[string]*pflag.Flag{}
	for _, c := range listedBelow(commandTree()) {
		for _, f := range visibleFlags(c) {
			if first[f.Name] == nil {
				first[f.Name] = f
			}
			meaning, ok := flagMeanings[f.Name]
			if !ok {
				meaning = "^" + regexp.QuoteMeta(first[f.Name].Usage) + "$"
			}
			if !regexp.MustCompile(meaning).MatchString(f.Usage) {
				t.Errorf("%s --%s: got %q, want %q: rename the flag, or extend flagMeanings if it means the same", c.CommandPath(), f.Name, f.Usage, meaning)
			}
			if f.NoOptDefVal != first[f.Name].NoOptDefVal {
				t.Errorf("%s --%s: the flag takes a value in one command and none in another", c.CommandPath(), f.Name)
			}
		}
	}
}

// TestCommandPlaceholders guards against backticks as quotes: pflag shows their content as the
// name of the flag's value.
func TestCommandPlaceholders(t *testing.T) {
	valid := regexp.MustCompile("^[^`]*(`[A-Z][A-Z=:_-]*`[^`]*)?$")
	root := commandTree()
	for _, c := range append(listedBelow(root), root) {
		for _, f := range visibleFlags(c) {
			if !valid.MatchString(f.Usage) {
				t.Errorf("%s --%s: got %q, want backticks only around one upper-case placeholder", c.CommandPath(), f.Name, f.Usage)
			}
		}
		if strings.Contains(c.Long+c.UsageString(), "FOLDER") {
			t.Errorf("%s: got FOLDER, want DIR", c.CommandPath())
		}
	}
}
