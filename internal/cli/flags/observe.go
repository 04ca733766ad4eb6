package flags

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Observe controls how a command observes the cluster: how to find it, the timeout, the hosts that
// are lost for good, changed addresses, and the vault to search for backups.
type Observe struct {
	timeout        time.Duration
	goneHosts      []string
	addressChanges []string
	Hash           bool
	vault          Vault
	hosts          Hosts
	// Managed is for a command that also works on a managed cluster. That command adds its flags.
	Managed Managed
	// discovered is set by Load if no salvor.yaml describes the cluster.
	discovered *discover.Found
}

// AddFlags adds the flags to c.
func (s *Observe) AddFlags(c *cobra.Command) {
	s.AddClusterFlags(c)
	c.Flags().DurationVar(&s.timeout, "budget", workflow.DefaultTimeout, "timeout for observing all hosts; increase it for very large data dirs")
	c.Flags().BoolVar(&s.Hash, "hash", false, "compare the members' data by hash at any size (default: only up to 256 MiB, or if a member is missing or failed etcd's corruption check); WARNING: blocks writes on each member in turn, for seconds if it has gigabytes")
	c.Flags().StringSliceVar(&s.goneHosts, "gone", nil, "hosts that you confirm are lost for good, including their disks; their data counts as lost instead of unknown")
	c.Flags().StringSliceVar(&s.addressChanges, "readdress", nil, "IP addresses or DNS names that have changed, as OLD=NEW; recover and restore update the hosts, the cluster and salvor.yaml")
}

// UseDefaultTimeout lets Load work without the flags that AddFlags has and AddClusterFlags lacks.
func (s *Observe) UseDefaultTimeout() { s.timeout = workflow.DefaultTimeout }

// AddClusterFlags adds only the flags that find the cluster and its vault.
func (s *Observe) AddClusterFlags(c *cobra.Command) {
	s.hosts.AddFlags(c)
	c.Flags().StringVar(&s.hosts.Name, "name", "", "cluster name, if there is no salvor.yaml (default: from the backups or the hosts)")
	c.Flags().StringArrayVar(&s.vault.Targets, "target", nil, "search this target for backups instead of those in salvor.yaml (see salvor vault --help); may be repeated")
	s.vault.AddIdentity(c)
}

// Load reads or discovers the configuration, and applies the flags to it.
func (s *Observe) Load(ctx context.Context, sess *session.Session, purpose Purpose) (cluster.Config, error) {
	if s.timeout <= 0 {
		return cluster.Config{}, exit.Usagef("invalid --budget %s: pass a positive duration such as 30s", s.timeout)
	}
	sess.RepeatFlags = s.flagsToRepeat()
	sess.Timeout = s.timeout
	if s.Hash {
		sess.Hashes = observe.HashAll
	}
	if err := s.Managed.Use(sess, s.hosts.Name); err != nil {
		return cluster.Config{}, err
	}
	cfg, err := s.findConfig(ctx, sess, purpose)
	if err != nil {
		return cfg, err
	}
	if cfg, err = readdressed(cfg, s.addressChanges); err != nil {
		return cfg, err
	}
	if cfg, err = s.applyVaultFlags(cfg); err != nil {
		return cfg, err
	}
	if s.discovered != nil {
		s.discovered.Config = cfg
		sess.UseDiscovered(cfg)
	}
	cfg.Hosts = slices.Clone(cfg.Hosts) // --gone is not saved
	for _, name := range s.goneHosts {
		if _, ok := cfg.Host(name); !ok && isUnlistedAddress(cfg, name) {
			cfg.Kubernetes.GoneAPIServers = append(cfg.Kubernetes.GoneAPIServers, name)
		} else if !ok {
			var known []string
			for _, h := range cfg.Hosts {
				known = append(known, h.Name)
			}
			return cfg, exit.Usagef("--gone %s: no such host (known hosts: %s)", name, strings.Join(known, ", "))
		}
		for i := range cfg.Hosts {
			cfg.Hosts[i].Gone = cfg.Hosts[i].Gone || cfg.Hosts[i].Name == name
		}
	}
	return cfg, nil
}

// isUnlistedAddress reports whether name is an IP address of none of the hosts. The data may name an API server there.
func isUnlistedAddress(cfg cluster.Config, name string) bool {
	return net.ParseIP(name) != nil && !slices.ContainsFunc(cfg.Hosts, func(h cluster.Host) bool {
		return slices.Contains(discover.AddressesOf(cfg, h.Name), name)
	})
}

// flagsToRepeat returns the flags that the next command needs in order to see what this one sees.
func (s Observe) flagsToRepeat() []string {
	args := append(s.hosts.Args(), s.Managed.Args()...)
	if s.hosts.Name != "" {
		args = append(args, "--name", cmdline.QuoteShell(s.hosts.Name))
	}
	for _, name := range s.goneHosts {
		args = append(args, "--gone", cmdline.QuoteShell(name))
	}
	for _, target := range s.vault.Targets {
		args = append(args, "--target", cmdline.QuoteShell(target))
	}
	if s.vault.identity != "" {
		args = append(args, "--identity", cmdline.QuoteShell(s.vault.identity))
	}
	for _, key := range s.vault.trusted {
		args = append(args, "--trust", cmdline.QuoteShell(key))
	}
	return args
}

// applyVaultFlags returns the configuration with the vault flags applied. On a freshly
// installed host, salvor.yaml has no vault.
func (s Observe) applyVaultFlags(cfg cluster.Config) (cluster.Config, error) {
	switch {
	case s.vault.identity != "":
		if cfg.Vault == nil && len(s.vault.Targets) == 0 {
			return cfg, exit.Usagef("--identity requires --target, because salvor.yaml has no vault")
		}
		s.vault.identity = AbsolutePath(s.vault.identity)
	case len(s.vault.Targets) == 0 && (len(s.vault.trusted) == 0 || cfg.Vault == nil):
		return cfg, nil
	}
	return s.vault.Apply(cfg)
}

// readdressed returns the configuration with the addresses of --readdress.
func readdressed(cfg cluster.Config, pairs []string) (cluster.Config, error) {
	if len(pairs) == 0 {
		return cfg, nil
	}
	moves, err := cluster.ParseMoves(pairs)
	if err != nil {
		return cfg, exit.Usagef("--readdress: %w", err)
	}
	if cfg, err = cfg.Moved(moves); err != nil {
		return cfg, err
	}
	if err := config.Validate(cfg); err != nil {
		return cfg, exit.Usagef("--readdress: %w", err)
	}
	return cfg, nil
}
