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

// sshFlags holds the flags that say how to reach hosts over SSH.
type sshFlags struct {
	hosts, identities, jump []string
	knownHosts              string
	sudo                    bool
}

func (w sshFlags) anySet() bool {
	return len(w.identities)+len(w.jump) > 0 || w.knownHosts != "" || w.sudo
}

// acceptArgs returns the flags to repeat in a suggested `salvor known-hosts accept` command.
func (w sshFlags) acceptArgs() string {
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

// survey inspects the given hosts and the peers that they refer to, and merges the results into
// one configuration.
func (a *app) survey(ctx context.Context, w sshFlags, o config.Options) (config.Found, error) {
	var next []cluster.Host
	for _, address := range w.hosts {
		if _, err := cluster.ParseSSHAddress(address); err != nil {
			return config.Found{}, usageError{err}
		}
		h := cluster.Host{Via: cluster.ViaSSH, Address: address, Jump: w.jump, Sudo: w.sudo, StateDir: o.StateDir}
		for _, f := range w.identities {
			h.Identities = append(h.Identities, absolutePath(f))
		}
		h.KnownHosts = absolutePath(w.knownHosts)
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
		if same := w.acceptArgs(); same != "" {
			fmt.Fprintln(a.err, a.message("host-key.same-flags", same))
		}
	}
	return found, err
}

// absolutePath makes a relative path absolute, so that it can be stored in a configuration file.
// It keeps a leading "~".
func absolutePath(path string) string {
	if path == "" || filepath.IsAbs(path) || path[0] == '~' {
		return path
	}
	dir, err := os.Getwd()
	if err != nil {
		return path
	}
	return filepath.Join(dir, path)
}
