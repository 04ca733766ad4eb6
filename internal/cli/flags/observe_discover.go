package flags

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/workflow/login"
	"github.com/salvor-project/salvor/internal/workflow/survey"
)

// Purpose is what a configuration is needed for.
type Purpose int

// A diagnosis can use a discovered configuration with gaps, but a repair cannot.
const (
	ForDiagnosis Purpose = iota
	ForRepair
)

// findConfig returns salvor.yaml, unless there is none or --host leads to another cluster.
func (s *Observe) findConfig(ctx context.Context, sess *session.Session, purpose Purpose) (cluster.Config, error) {
	file, err := sess.LoadConfig()
	noFile := errors.Is(err, fs.ErrNotExist) && sess.ConfigPath == "" && os.Getenv("SALVOR_CONFIG") == ""
	if !noFile && (err != nil || len(s.hosts.Addresses) == 0) {
		for i, h := range file.Hosts {
			if h.Via == cluster.ViaSSH { // an agent's configuration lacks the operator's keys
				file.Hosts[i] = s.hosts.Apply(h)
			}
		}
		return file, cmp.Or(err, s.checkName(file))
	}
	var r survey.Request
	if len(s.vault.Targets) > 0 {
		onlyVault, err := s.applyVaultFlags(cluster.Config{})
		if err != nil {
			return file, err
		}
		r.Backups = survey.ListBackups(ctx, sess.Workflow(), onlyVault)
	}
	found, err := s.hosts.Survey(ctx, sess, r)
	if err != nil {
		if len(s.hosts.Addresses) == 0 {
			err = i18n.Errorf("there is no salvor.yaml: %w", err)
		}
		return file, err
	}
	if !noFile {
		moves, _ := cluster.ParseMoves(s.addressChanges) // Load reports the error
		if merged, same := discover.Reconnect(file, moves, found.Config); same {
			if mixesRoutes(sshconfig.Default(), file, merged) {
				return file, exit.Usagef("--host uses other jump hosts than %s, so it may lead to a copy of that cluster: omit --host, or run salvor without that file", sess.ConfigFile())
			}
			sess.UI.Noticef("using %s, which describes the same cluster", sess.ConfigFile())
			return merged, s.checkName(file)
		}
		sess.UI.Noticef("ignoring %s, which describes another cluster (%s)", sess.ConfigFile(), file.Cluster)
	}
	s.discovered = &found
	err = checkFound(sess.UI, found, purpose == ForRepair)
	if err == nil && purpose == ForRepair && found.LikelyLacksMembers() {
		err = i18n.WithHint(i18n.Errorf("%w: the cluster probably has more members than were found", plan.ErrInsufficientFacts),
			"pass each control plane node with --host, or the backups with --target; if there are no more members, first run `%s`", s.saveCommand())
	}
	return found.Config, err
}

// mixesRoutes reports whether only some of the file's hosts got other jump hosts. Private addresses
// repeat between networks, so the two groups may be different clusters.
func mixesRoutes(c sshconfig.Config, file, merged cluster.Config) bool {
	jumps := func(cfg cluster.Config, h cluster.Host) (servers []string) {
		if relay, ok := login.Relay(cfg, h); ok {
			h = relay // both are in the same network
		}
		route, _ := c.Resolve(h.Address, h.Jump, "") // connecting reports the error
		for _, hop := range route.Jump {
			servers = append(servers, hop.HostPort())
		}
		return servers
	}
	changed := 0
	for i, h := range file.Hosts {
		if !slices.Equal(jumps(file, h), jumps(merged, merged.Hosts[i])) {
			changed++
		}
	}
	return changed > 0 && changed < len(file.Hosts)
}

func (s *Observe) checkName(file cluster.Config) error {
	if s.hosts.Name != "" && s.hosts.Name != file.Cluster {
		return exit.Usagef("--name %s differs from the name in salvor.yaml (%s)", s.hosts.Name, file.Cluster)
	}
	return nil
}

// Discovers reports whether a flag for discovering the cluster is set.
func (s *Observe) Discovers() bool { return len(s.hosts.Args()) > 0 || s.hosts.Name != "" }
