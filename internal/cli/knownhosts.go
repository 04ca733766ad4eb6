package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh"
)

func (a *app) knownHostsCommand() *cobra.Command {
	group := &cobra.Command{
		Use:   "known-hosts",
		Short: "Make machines known by their SSH host keys",
		Args:  args(cobra.NoArgs),
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	fingerprint := ""
	var w reachFlags
	accept := &cobra.Command{
		Use:   "accept HOST...",
		Short: "Show the host key of a machine, and accept it if you agree",
		Long: `Accept connects to a machine, and to those on the way to it, and shows the host
keys that are not known yet. Compare them with what the machine itself says:
ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub. What you agree to is added to
the file of known host keys. A key that differs from a known one is never
accepted.

HOST is a host of the configuration, or [user@]host[:port].

` + exitCodes,
		Args: args(cobra.MinimumNArgs(1)),
	}
	accept.Flags().StringVar(&fingerprint, "fingerprint", "", "do not ask; accept only keys with this fingerprint (SHA256:…)")
	accept.Flags().StringVar(&w.knownHosts, "known-hosts", "", "the file of known host keys, in the place of salvor.yaml's or ssh's own (as for `salvor init`)")
	accept.Flags().StringArrayVar(&w.identities, "identity", nil, "private key files, in the place of salvor.yaml's or ssh's own (as for `salvor init`)")
	accept.Flags().StringArrayVar(&w.jump, "jump", nil, "machines to go through, in order, in the place of salvor.yaml's (as for `salvor init`)")
	accept.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text"); err != nil {
			return err
		}
		if fingerprint != "" && !strings.HasPrefix(fingerprint, "SHA256:") {
			return usageError{i18n.Errorf("--fingerprint %q: one begins with SHA256: and is written as ssh-keygen -l does", fingerprint)}
		}
		for _, name := range list {
			if err := a.acceptHost(c, name, fingerprint, w); err != nil {
				return err
			}
		}
		return nil
	}
	group.AddCommand(accept)
	return group
}

// named finds a host by its name in the configuration, or takes the name as
// an address.
func (a *app) named(name string) (cluster.Host, error) {
	cfg, cfgErr := a.load()
	if cfgErr == nil {
		if h, ok := cfg.Host(name); ok {
			return h, nil
		}
	}
	if strings.ContainsAny(name, "@.:") || cfgErr != nil {
		_, err := cluster.ParseSSHAddress(name)
		return cluster.Host{Name: name, Via: cluster.ViaSSH, Address: name}, err
	}
	return cluster.Host{}, i18n.Errorf("host %q is not in the configuration, and is no address", name)
}

func (a *app) acceptHost(c *cobra.Command, name, fingerprint string, w reachFlags) error {
	h, err := a.named(name)
	if err != nil {
		return usageError{err}
	}
	if w.knownHosts != "" {
		h.KnownHosts = ownPath(w.knownHosts)
	}
	if len(w.identities) > 0 {
		h.Identities = nil
	}
	for _, f := range w.identities {
		h.Identities = append(h.Identities, ownPath(f))
	}
	if len(w.jump) > 0 {
		h.Jump = w.jump
	}
	if h.Via != cluster.ViaSSH {
		return usageError{i18n.Errorf("host %s is not reached over SSH", name)}
	}
	t, err := a.overSSH(h)
	if err != nil {
		return err
	}
	accepted, err := t.Accept(c.Context(), func(k *ssh.HostKeyError) (bool, error) { return a.acceptKey(c.Context(), k, fingerprint) })
	for _, k := range accepted {
		if err := a.say("%s\n", i18n.New("host-key.accepted", k.Address, k.Type, k.Fingerprint).In(a.language())); err != nil {
			return err
		}
	}
	switch {
	case errors.Is(err, ssh.ErrAuth): // the host keys are in order
		fmt.Fprintln(a.err, i18n.New("host-key.known-but", name, err).In(a.language()))
	case err != nil:
		return err
	case len(accepted) == 0:
		return a.say("%s\n", i18n.New("host-key.known", name).In(a.language()))
	}
	return nil
}

// acceptKey asks, unless the flag has answered.
func (a *app) acceptKey(ctx context.Context, k *ssh.HostKeyError, fingerprint string) (bool, error) {
	fmt.Fprintf(a.err, "%s\n  %s %s\n", i18n.New("host-key.shown", k.Address).In(a.language()), k.Type, k.Fingerprint)
	if fingerprint != "" {
		if k.Fingerprint != fingerprint {
			return false, i18n.Errorf("%w: %s shows %s, not %s", ssh.ErrHostKey, k.Address, k.Fingerprint, fingerprint)
		}
		return true, nil
	}
	if !a.answers() {
		return false, i18n.WithHint(errDeclined, "there is no terminal to ask on: add --fingerprint %s once you have compared it", k.Fingerprint)
	}
	err := a.askFor(ctx, "yes", i18n.New("ask.type-host-key"))
	return err == nil, err
}
