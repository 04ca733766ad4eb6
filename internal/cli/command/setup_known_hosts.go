package command

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
)

// KnownHosts returns `salvor setup known-hosts`.
func KnownHosts(sess *session.Session) *cobra.Command {
	group := &cobra.Command{
		Use:   "known-hosts",
		Short: "Manage trusted SSH host keys",
		Args:  cobra.NoArgs,
	}
	fingerprint := ""
	var sshOptions flags.Hosts
	accept := &cobra.Command{
		Use:   "accept HOST...",
		Short: "Show the SSH host key of a host and trust it after confirmation",
		Long: `Connect to HOST and its jump hosts, and show each host key that is not known yet.
Compare it with the output of "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub" on
that host. The keys that you confirm are added to the known_hosts file. A key that
differs from a known one is never accepted.

HOST is a host name from salvor.yaml, or [user@]host[:port].`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: sess.Formats("text"),
	}
	accept.Flags().StringVar(&fingerprint, "fingerprint", "", "do not prompt; accept only keys with this fingerprint (SHA256:…)")
	sshOptions.AddRoute(accept)
	accept.RunE = func(c *cobra.Command, args []string) error {
		if fingerprint != "" && !strings.HasPrefix(fingerprint, "SHA256:") {
			return exit.Usagef("invalid --fingerprint %q: use the SHA256:… form that ssh-keygen -l prints", fingerprint)
		}
		for _, name := range args {
			if err := acceptHost(sess, c, name, fingerprint, sshOptions); err != nil {
				return err
			}
		}
		return nil
	}
	group.AddCommand(accept)
	return group
}

// resolveHost returns the configured host with the given name, or else treats the name as an SSH
// address.
func resolveHost(sess *session.Session, name string) (cluster.Host, error) {
	cfg, cfgErr := sess.LoadConfig()
	if cfgErr == nil {
		if h, ok := cfg.Host(name); ok {
			return h, nil
		}
	}
	route, err := sshconfig.Default().Resolve(name, nil, "")
	isAlias := err == nil && route.Address.Host != name
	if strings.ContainsAny(name, "@.:") || isAlias || cfgErr != nil || err != nil {
		return cluster.Host{Name: name, Via: cluster.ViaSSH, Address: name}, err
	}
	return cluster.Host{}, i18n.Errorf("host %q is neither in the configuration nor an SSH address", name)
}

func acceptHost(sess *session.Session, c *cobra.Command, name, fingerprint string, sshOptions flags.Hosts) error {
	h, err := resolveHost(sess, name)
	if err != nil {
		return exit.UsageError(err)
	}
	if h.Via != cluster.ViaSSH {
		return exit.Usagef("host %s is not configured to use SSH", name)
	}
	t, err := sess.SSHTransport(sshOptions.Apply(h))
	if err != nil {
		return err
	}
	accepted, err := t.Accept(c.Context(), func(k *ssh.HostKeyError) (bool, error) { return acceptKey(c.Context(), sess.UI, k, fingerprint) })
	for _, k := range accepted {
		sess.UI.Printf("%s\n", i18n.New("host-key.accepted", "%s: accepted %s %s", k.Address, k.Type, k.Fingerprint))
	}
	switch {
	case errors.Is(err, ssh.ErrAuth): // the host keys were verified before authentication failed
		fmt.Fprintln(sess.UI.Err, i18n.New("host-key.known-but", "%s: its host key is known, but %s", name, err).In(sess.UI.Language()))
	case err != nil:
		return err
	case len(accepted) == 0:
		return sess.UI.Printf("%s\n", i18n.New("host-key.known", "%s: its host key is already known", name))
	}
	return nil
}

// acceptKey prompts for confirmation of a host key, unless --fingerprint decides.
func acceptKey(ctx context.Context, ui *console.UI, k *ssh.HostKeyError, fingerprint string) (bool, error) {
	flags.ShowHostKey(ui, k)
	if fingerprint != "" {
		if k.Fingerprint != fingerprint {
			return false, i18n.Errorf("%w: %s presented %s, expected %s", ssh.ErrHostKey, k.Address, k.Fingerprint, fingerprint)
		}
		return true, nil
	}
	if !ui.Interactive() {
		return false, i18n.WithHint(console.ErrDeclined, "cannot prompt without a terminal: verify the key, then add --fingerprint %s", k.Fingerprint)
	}
	err := ui.Confirm(ctx, "yes", flags.HostKeyQuestion())
	return err == nil, err
}
