package cli

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/workflow"
)

// observeFlags is how a command looks: how long, what the operator gives up, and in
// which vault.
type observeFlags struct {
	budget time.Duration
	gone   []string
	moves  []string
	hash   bool
	vault  vaultFlags
}

func (s *observeFlags) addFlags(c *cobra.Command) {
	c.Flags().DurationVar(&s.budget, "budget", workflow.DefaultBudget, "how long a look at all machines may take; more for very large data dirs")
	c.Flags().BoolVar(&s.hash, "hash", false, "compare the members' data by hash however large it is (without it only up to 256 MiB, unless a member has failed etcd's corruption check); DANGER: each member in turn takes no writes meanwhile, for seconds where it has gigabytes")
	c.Flags().StringSliceVar(&s.gone, "gone", nil, "machines that, with their disks, will never come back: what lay there counts as lost instead of unknown (you answer for that)")
	c.Flags().StringSliceVar(&s.moves, "readdress", nil, "IP addresses or DNS names that have changed, as `OLD=NEW`; recover and restore update the hosts, the cluster and salvor.yaml")
	c.Flags().StringArrayVar(&s.vault.targets, "target", nil, "look for backups on this target (written as for salvor vault), in the place of those of salvor.yaml; may be repeated")
	c.Flags().StringVar(&s.vault.identity, "identity", "", identityUsage)
}

// load reads the configuration with what the flags say of it.
func (s observeFlags) load(a *app) (cluster.Config, error) {
	cfg, err := a.load()
	if err != nil {
		return cfg, err
	}
	if s.budget <= 0 {
		return cfg, usageError{i18n.Errorf("--budget %s: give a time such as 30s", s.budget)}
	}
	a.repeatFlags = s.repeated()
	if a.budget = s.budget; s.hash {
		a.hashes = observe.HashAll
	}
	if cfg, err = readdressed(cfg, s.moves); err != nil {
		return cfg, err
	}
	if cfg, err = s.where(cfg); err != nil {
		return cfg, err
	}
	for _, name := range s.gone {
		if _, ok := cfg.Host(name); !ok {
			var known []string
			for _, h := range cfg.Hosts {
				known = append(known, h.Name)
			}
			return cfg, usageError{i18n.Errorf("--gone %s: no host is named so (there are: %s)", name, strings.Join(known, ", "))}
		}
		for i := range cfg.Hosts {
			cfg.Hosts[i].Gone = cfg.Hosts[i].Gone || cfg.Hosts[i].Name == name
		}
	}
	return cfg, nil
}

// repeated returns the flags that the next command needs in order to see what this one sees.
func (s observeFlags) repeated() (args []string) {
	for _, name := range s.gone {
		args = append(args, "--gone", cmdline.QuoteShell(name))
	}
	for _, target := range s.vault.targets {
		args = append(args, "--target", cmdline.QuoteShell(target))
	}
	if s.vault.identity != "" {
		args = append(args, "--identity", cmdline.QuoteShell(s.vault.identity))
	}
	return args
}

// withFlags returns a diagnosis whose next command repeats the flags of the current one.
func (a *app) withFlags(d diagnose.Diagnosis) diagnose.Diagnosis {
	words := strings.Fields(strings.TrimPrefix(d.Next, "sudo "))
	if len(words) > 1 && slices.Contains([]string{"diagnose", "plan", "recover", "restore"}, words[1]) {
		d.Next = strings.Join(append([]string{d.Next}, a.repeatFlags...), " ")
	}
	return d
}

// where gives the configuration with the vault of the flags: on a blank machine
// salvor.yaml describes none.
func (s observeFlags) where(cfg cluster.Config) (cluster.Config, error) {
	switch {
	case s.vault.identity != "":
		if cfg.Vault == nil && len(s.vault.targets) == 0 {
			return cfg, usageError{i18n.Errorf("--identity: salvor.yaml describes no vault that this key could open: name a --target")}
		}
		s.vault.identity = ownPath(s.vault.identity)
	case len(s.vault.targets) == 0:
		return cfg, nil
	}
	return s.vault.over(cfg)
}
