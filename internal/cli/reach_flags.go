package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
)

// reachFlags are how init is told to reach machines.
type reachFlags struct {
	hosts, identities, jump []string
	knownHosts              string
	sudo                    bool
}

func (w reachFlags) set() bool {
	return len(w.identities)+len(w.jump) > 0 || w.knownHosts != "" || w.sudo
}

// flags writes what `salvor known-hosts accept` takes too.
func (w reachFlags) flags() string {
	s := ""
	for _, f := range w.identities {
		s += " --identity " + f
	}
	for _, j := range w.jump {
		s += " --jump " + j
	}
	if w.knownHosts != "" {
		s += " --known-hosts " + w.knownHosts
	}
	return s
}

// survey asks all machines that were named, then those that they name, and
// makes one configuration of the answers.
func (a *app) survey(ctx context.Context, w reachFlags, o config.Options) (config.Found, error) {
	var next []cluster.Host
	for _, address := range w.hosts {
		if _, err := cluster.ParseSSHAddress(address); err != nil {
			return config.Found{}, usageError{err}
		}
		h := cluster.Host{Via: cluster.ViaSSH, Address: address, Jump: w.jump, Sudo: w.sudo, StateDir: o.StateDir}
		for _, f := range w.identities {
			h.Identities = append(h.Identities, ownPath(f))
		}
		h.KnownHosts = ownPath(w.knownHosts)
		next = append(next, h)
	}
	name := o.Name
	o.Name, o.Survey = "", true
	all := a.workflow().Survey(ctx, next, o)
	if err := ctx.Err(); err != nil {
		return config.Found{}, err
	}
	found, err := config.Merge(all, name)
	if err != nil {
		for _, s := range all {
			if s.Err != nil {
				fmt.Fprintf(a.err, "%s: %s\n", s.Host.Address, i18n.ErrorText(s.Err).In(a.language()))
			}
		}
		if same := w.flags(); same != "" {
			fmt.Fprintln(a.err, a.words("host-key.same-flags", same))
		}
	}
	return found, err
}

// ownPath makes a path of this machine one that a configuration file can hold.
func ownPath(path string) string {
	if path == "" || filepath.IsAbs(path) || path[0] == '~' {
		return path
	}
	dir, err := os.Getwd()
	if err != nil {
		return path
	}
	return filepath.Join(dir, path)
}
