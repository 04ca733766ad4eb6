package flags

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/workflow/survey"
)

// Hosts selects a cluster by some of its hosts, instead of by salvor.yaml.
type Hosts struct {
	// Addresses are the values of --host. Without any, discovery starts on this host.
	Addresses []string
	// Name is the cluster's name. By default it is discovered.
	Name string

	keys, jump []string
	knownHosts string
	sudo       bool
}

// AddFlags adds --host, --sudo and the flags of AddRoute.
func (o *Hosts) AddFlags(c *cobra.Command) {
	c.Flags().StringArrayVar(&o.Addresses, "host", nil, "discover the cluster from this control plane node: a name that ssh knows, or [user@]host[:port]; may be repeated")
	c.Flags().BoolVar(&o.sudo, "sudo", false, "run remote commands with sudo (default: if the SSH user is not root and sudo works)")
	o.AddRoute(c)
}

// AddRoute adds --ssh-key, --jump and --known-hosts.
func (o *Hosts) AddRoute(c *cobra.Command) {
	c.Flags().StringArrayVar(&o.keys, "ssh-key", nil, "SSH private key file (default: the keys that ssh would use); may be repeated")
	c.Flags().StringArrayVar(&o.jump, "jump", nil, "SSH jump host, as [user@]host[:port]; repeat for each hop")
	c.Flags().StringVar(&o.knownHosts, "known-hosts", "", "SSH known_hosts file (default: the standard files)")
}

// Apply returns h with the SSH settings that the flags override.
func (o *Hosts) Apply(h cluster.Host) cluster.Host {
	if len(o.keys) > 0 {
		h.Identities = nil
	}
	for _, f := range o.keys {
		h.Identities = append(h.Identities, AbsolutePath(f))
	}
	if len(o.jump) > 0 {
		h.Jump = o.jump
	}
	h.KnownHosts, h.Sudo = cmp.Or(AbsolutePath(o.knownHosts), h.KnownHosts), h.Sudo || o.sudo
	return h
}

// Args returns the flags of AddFlags that are set, quoted for a shell.
func (o *Hosts) Args() (args []string) {
	for _, a := range o.Addresses {
		args = append(args, "--host", cmdline.QuoteShell(a))
	}
	if o.sudo {
		args = append(args, "--sudo")
	}
	return append(args, session.SSHFlags(o.Apply(cluster.Host{}))...)
}

// RequireHost returns a usage error if SSH settings are given without --host.
func (o *Hosts) RequireHost() error {
	if len(o.Addresses) == 0 && len(o.Args()) > 0 {
		return exit.Usagef("--ssh-key, --jump, --known-hosts and --sudo require --host")
	}
	return nil
}

// Discover ignores salvor.yaml, discovers the cluster and records its identity. It prints warnings,
// and fails if a member's host did not respond or the result is otherwise incomplete or invalid.
func (o *Hosts) Discover(ctx context.Context, sess *session.Session) (cluster.Config, error) {
	found, err := o.Survey(ctx, sess, survey.Request{})
	if err == nil {
		err = checkFound(sess.UI, found, true)
	}
	if err != nil {
		return cluster.Config{}, err
	}
	for _, h := range found.Config.Hosts {
		if h.Assumed {
			return cluster.Config{}, i18n.WithHint(i18n.Errorf("control plane node %s could not be inspected", h.Name), "fix the cause in the warning above, or pass that node with another --host")
		}
	}
	found.Config.Identity, _, err = survey.Identify(ctx, sess.Workflow(), found.Config)
	return found.Config, err
}

// Survey completes r from the flags and runs it. On a terminal, it offers unknown host keys for
// confirmation. The result may be incomplete.
func (o *Hosts) Survey(ctx context.Context, sess *session.Session, r survey.Request) (discover.Found, error) {
	for _, address := range slices.Concat(o.Addresses, o.jump) {
		if _, err := cluster.ParseSSHAddress(address); err != nil {
			return discover.Found{}, exit.UsageError(err)
		}
	}
	for i, address := range o.Addresses {
		if !slices.Contains(o.Addresses[:i], address) {
			r.Hosts = append(r.Hosts, o.Apply(cluster.Host{Via: cluster.ViaSSH, Address: address, StateDir: r.Options.StateDir}))
		}
	}
	if len(o.Addresses) == 0 {
		r.Hosts = []cluster.Host{o.Apply(cluster.Host{Via: cluster.ViaLocal})}
	}
	if sess.UI.Interactive() {
		r.Trust = func(k *ssh.HostKeyError) (bool, error) {
			ShowHostKey(sess.UI, k)
			return sess.UI.Confirm(ctx, "yes", HostKeyQuestion()) == nil, ctx.Err()
		}
	}
	r.Options.Name = cmp.Or(o.Name, r.Options.Name)
	found, err := survey.Cluster(ctx, sess.Workflow(), r)
	if err != nil && ctx.Err() == nil && len(o.Addresses) == 0 && !errors.As(err, new(discover.UnsupportedError)) {
		if errors.Is(err, discover.ErrNoMembers) {
			err = discover.ErrNoMembers // without the advice that is meant for salvor setup init
		}
		err = i18n.WithHint(err, "pass --host NAME with a control plane node as ssh knows it, or run salvor as root on such a node")
	}
	return found, err
}

// ShowHostKey prints an unknown host key for the operator to compare.
func ShowHostKey(ui *console.UI, k *ssh.HostKeyError) {
	fmt.Fprintf(ui.Err, "%s\n  %s %s\n", i18n.Textf("%s presents the host key", k.Address).In(ui.Language()), k.Type, k.Fingerprint)
}

// checkFound prints the warnings of a discovery, and fails if its configuration is invalid. With
// complete, an open question is an error too.
func checkFound(ui *console.UI, found discover.Found, complete bool) error {
	for _, w := range slices.Concat(found.ExplainWarnings(), found.ExplainQuestions()) {
		ui.Noticef("warning: %s", w)
	}
	err := config.Validate(found.Config)
	if err == nil && (!complete || len(found.Questions) == 0) {
		return nil
	}
	return i18n.WithHint(errors.Join(i18n.Errorf("some of the cluster's settings could not be discovered"), err),
		"pass each control plane node with --host, or run `salvor setup init` with these hosts and complete salvor.yaml")
}

// HostKeyQuestion asks the operator to confirm an SSH host key.
func HostKeyQuestion() i18n.Text {
	return i18n.New("ask.type-host-key", "Does this match the fingerprint shown on the host itself? Type yes to accept it: ")
}
