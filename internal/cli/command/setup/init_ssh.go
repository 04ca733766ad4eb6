package setup

import (
	"context"
	"fmt"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/workflow/survey"
)

// sshFlags holds the flags that say how to reach hosts over SSH.
type sshFlags struct {
	hosts, identities, jump []string
	knownHosts              string
	sudo                    bool
}

// anySet reports whether a flag other than --host is set.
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

// surveyOverSSH inspects the given hosts and the peers that they refer to, and merges the results into
// one configuration.
func surveyOverSSH(ctx context.Context, sess *session.Session, sshOptions sshFlags, o discover.Options) (discover.Found, error) {
	var hosts []cluster.Host
	for _, address := range sshOptions.hosts {
		if _, err := cluster.ParseSSHAddress(address); err != nil {
			return discover.Found{}, exit.UsageError(err)
		}
		h := cluster.Host{Via: cluster.ViaSSH, Address: address, Jump: sshOptions.jump, Sudo: sshOptions.sudo, StateDir: o.StateDir}
		for _, f := range sshOptions.identities {
			h.Identities = append(h.Identities, flags.AbsolutePath(f))
		}
		h.KnownHosts = flags.AbsolutePath(sshOptions.knownHosts)
		hosts = append(hosts, h)
	}
	name := o.Name
	o.Name, o.Survey = "", true
	results := survey.Hosts(ctx, sess.Workflow(), hosts, o)
	if err := ctx.Err(); err != nil {
		return discover.Found{}, err
	}
	found, err := discover.Merge(results, name)
	if err != nil {
		for _, s := range results {
			if s.Err != nil {
				fmt.Fprintf(sess.UI.Err, "%s: %s\n", s.Host.Address, i18n.ErrorText(s.Err).In(sess.UI.Language()))
			}
		}
		if sameFlags := sshOptions.acceptArgs(); sameFlags != "" {
			fmt.Fprintln(sess.UI.Err, sess.UI.Message("host-key.same-flags", sameFlags))
		}
	}
	return found, err
}
