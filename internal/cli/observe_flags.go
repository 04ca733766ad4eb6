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

// observeFlags controls how a command observes the cluster: the timeout, the hosts that are lost
// for good, changed addresses, and the vault to search for backups.
type observeFlags struct {
	budget time.Duration
	gone   []string
	moves  []string
	hash   bool
	vault  vaultFlags
}

func (s *observeFlags) addFlags(c *cobra.Command) {
	c.Flags().DurationVar(&s.budget, "budget", workflow.DefaultTimeout, "timeout for observing all hosts; increase it for very large data dirs")
	c.Flags().BoolVar(&s.hash, "hash", false, "compare the members' data by hash at any size (default: only up to 256 MiB, or if a member failed etcd's corruption check); WARNING: blocks writes on each member in turn, for seconds if it has gigabytes")
	c.Flags().StringSliceVar(&s.gone, "gone", nil, "hosts that you confirm are lost for good, including their disks; their data counts as lost instead of unknown")
	c.Flags().StringSliceVar(&s.moves, "readdress", nil, "IP addresses or DNS names that have changed, as `OLD=NEW`; recover and restore update the hosts, the cluster and salvor.yaml")
	c.Flags().StringArrayVar(&s.vault.targets, "target", nil, "search this target for backups instead of those in salvor.yaml (see salvor vault --help); may be repeated")
	c.Flags().StringVar(&s.vault.identity, "identity", "", identityUsage)
}

// load reads the configuration and applies the flags to it.
func (s observeFlags) load(a *app) (cluster.Config, error) {
	cfg, err := a.loadConfig()
	if err != nil {
		return cfg, err
	}
	if s.budget <= 0 {
		return cfg, usageError{i18n.Errorf("invalid --budget %s: pass a positive duration such as 30s", s.budget)}
	}
	a.repeatFlags = s.repeated()
	if a.budget = s.budget; s.hash {
		a.hashes = observe.HashAll
	}
	if cfg, err = readdressed(cfg, s.moves); err != nil {
		return cfg, err
	}
	if cfg, err = s.applyVaultFlags(cfg); err != nil {
		return cfg, err
	}
	for _, name := range s.gone {
		if _, ok := cfg.Host(name); !ok {
			var known []string
			for _, h := range cfg.Hosts {
				known = append(known, h.Name)
			}
			return cfg, usageError{i18n.Errorf("--gone %s: no such host (known hosts: %s)", name, strings.Join(known, ", "))}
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

// applyVaultFlags returns the configuration with --target and --identity applied. On a freshly
// installed host, salvor.yaml has no vault.
func (s observeFlags) applyVaultFlags(cfg cluster.Config) (cluster.Config, error) {
	switch {
	case s.vault.identity != "":
		if cfg.Vault == nil && len(s.vault.targets) == 0 {
			return cfg, usageError{i18n.Errorf("--identity requires --target, because salvor.yaml has no vault")}
		}
		s.vault.identity = absolutePath(s.vault.identity)
	case len(s.vault.targets) == 0:
		return cfg, nil
	}
	return s.vault.apply(cfg)
}
