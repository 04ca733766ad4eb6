package command

import (
	"cmp"
	"context"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/workflow/survey"
)

// InitResult is what `salvor setup init` discovered.
type InitResult struct {
	// Path is the file that was written.
	Path string `json:"path,omitempty"`
	// Kept is the path to which the previous file was moved.
	Kept string `json:"kept,omitempty"`
	// Layout is how the control plane was installed, such as "kubeadm". It is empty if unknown.
	Layout  string                 `json:"layout,omitempty"`
	Members []discover.FoundMember `json:"members"`
	// Questions lists the settings that the operator must fill in. Warnings lists what was left
	// out or may be unexpected. Both are English sentences.
	Questions []string `json:"questions,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
}

// initOptions holds the flags of `salvor setup init`.
type initOptions struct {
	discovery                     discover.Options
	ssh                           flags.Hosts
	managed                       flags.Managed
	path                          string
	force, newCluster, addWorkers bool
}

// SetupInit returns `salvor setup init`.
func SetupInit(sess *session.Session) *cobra.Command {
	var o initOptions
	c := &cobra.Command{
		Use:         "init",
		Short:       "Discover the control plane and write salvor.yaml",
		Annotations: session.NeedsHostsWith("add-workers"),
		Long: `Discover etcd members (static pods, systemd units or plain processes), API servers
and kubelets from the files on the hosts, and write salvor.yaml. The cluster does
not need to be running, and no other file is changed.

By default only this host is inspected. With --host, the given hosts and the peers
that they refer to are inspected over SSH. A host that does not respond is assumed
to be set up like the others. Settings that cannot be discovered are reported for
you to fill in. The cluster's identity is recorded too, so that Salvor notices if
an empty cluster replaces it.

For a managed cluster such as EKS, GKE or AKS, pass --kubeconfig or --context.`,
		Example: `  # Discover a three-node control plane over SSH
  salvor setup init --host root@10.0.0.11 --host root@10.0.0.12 --host root@10.0.0.13

  # Discover this host, and record where existing snapshots are stored
  salvor setup init --snapshots /backup/etcd

  # Describe a managed cluster
  salvor setup init --kubeconfig ~/.kube/config --context prod`,
		Args: cobra.NoArgs,
	}
	c.Flags().StringVar(&o.path, "to", "salvor.yaml", "file to write, or - for standard output")
	c.Flags().StringVar(&o.discovery.Name, "name", "", "cluster name to use in reports (default: this host's name)")
	c.Flags().Var((*pathList)(&o.discovery.DataDirs), "data-dir", "data dirs of members that are not running and have no systemd unit")
	c.Flags().Var((*pathList)(&o.discovery.Snapshots), "snapshots", "directories and files that may contain etcd snapshots")
	c.Flags().StringVar(&o.discovery.StateDir, "state-dir", "", "directory on each host for Salvor's lock, cases and images (default: /var/lib/salvor)")
	o.ssh.AddFlags(c)
	o.managed.AddFlags(c)
	c.Flags().BoolVar(&o.force, "force", false, "replace an existing file, and keep the old one next to it")
	c.Flags().BoolVar(&o.newCluster, "new-cluster", false, "the cluster was rebuilt on purpose: record its identity in the existing file, and change nothing else")
	c.Flags().BoolVar(&o.addWorkers, "add-workers", false, "add the cluster's workers to the existing salvor.yaml, for the commands certs, nodes and power")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := cmp.Or(o.managed.Validate(c), o.ssh.RequireHost()); err != nil {
			return err
		}
		if o.addWorkers {
			if slices.ContainsFunc([]string{"host", "to", "force", "new-cluster"}, c.Flags().Changed) {
				return exit.Usagef("--add-workers uses the existing salvor.yaml, and cannot be combined with --host, --to, --force or --new-cluster")
			}
			return addWorkers(c.Context(), sess)
		}
		if o.newCluster && !o.force {
			existing := o.path
			if !c.Flags().Changed("to") {
				existing = sess.ConfigFile()
			}
			if _, err := os.Stat(existing); err == nil {
				return acceptCluster(c.Context(), sess, existing)
			}
		}
		found, err := o.discover(c.Context(), sess)
		if err != nil {
			return err
		}
		return writeConfig(sess.UI, found, o.path, o.force)
	}
	return c
}

// discover finds the cluster and its identity.
func (o *initOptions) discover(ctx context.Context, sess *session.Session) (found discover.Found, err error) {
	switch {
	case o.managed.IsSet():
		cfg, err := survey.Managed(ctx, o.managed.Kubeconfig, o.managed.Context, o.discovery)
		return discover.Found{Config: cfg, Layout: "managed", Members: []discover.FoundMember{}}, err
	case len(o.ssh.Addresses) == 0:
		found, err = discover.Host(ctx, o.discovery)
	default:
		found, err = o.ssh.Survey(ctx, sess, survey.Request{Options: o.discovery})
	}
	if err == nil {
		err = AddIdentity(ctx, sess, &found, o.path, o.newCluster)
	}
	return found, err
}

// writeConfig writes the discovered configuration and reports what is missing from it. An
// incomplete file is written too, so that the operator can complete it.
func writeConfig(ui *console.UI, found discover.Found, path string, force bool) error {
	r := InitResult{Path: path, Layout: found.Layout, Members: found.Members, Questions: found.Questions, Warnings: found.Warnings}
	notes := slices.Concat(found.Questions, found.Warnings)
	if path == "-" {
		b, err := config.Render(found.Config, notes)
		if err != nil {
			return err
		}
		ui.Raw(string(b))
		return reportGaps(ui, found, i18n.Textf("the printed configuration"))
	}
	var err error
	if r.Kept, err = config.Save(path, found.Config, config.SaveOptions{Force: force, Notes: notes}); err != nil {
		return err
	}
	ui.JSON("Init", r)
	if r.Layout != "" {
		ui.Printf("layout: %s\n", r.Layout)
	}
	for _, m := range r.Members {
		state := i18n.Textf("not running")
		if m.PID != 0 {
			state = i18n.Textf("process %d", m.PID)
		}
		ui.Printf("  %-16s found as %s, %s, data dir: %s\n", m.Name, m.Source, state, m.Data)
	}
	if err := reportGaps(ui, found, i18n.Verbatim(path)); err != nil {
		return err
	}
	return ui.Printf("Wrote %s. Next: salvor diagnose\n", path)
}

// reportGaps prints the warnings and the settings that the operator must fill in. It returns an
// error if there are any such settings.
func reportGaps(ui *console.UI, found discover.Found, what i18n.Text) error {
	for _, w := range found.ExplainWarnings() {
		ui.Progressf("warning: %s", w)
	}
	for _, q := range found.ExplainQuestions() {
		ui.Progressf("to be filled in: %s", q)
	}
	if len(found.Questions) == 0 {
		return nil
	}
	return i18n.WithHint(i18n.Errorf("%s is incomplete: some settings could not be discovered", what), "fill them in, then run `salvor diagnose`")
}
