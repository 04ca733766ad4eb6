package vault

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// getOptions holds the flags of `salvor vault get`.
type getOptions struct {
	snapshot, bundle, config string
	of                       string
	any                      bool
}

// FetchedDocument describes a fetched backup.
type FetchedDocument struct {
	Backup backup.Candidate `json:"backup"`
	// Bundle is the directory with the control plane's files, and SalvorYAML is the path of the
	// backup's configuration. Each is present only if it was requested.
	Bundle     string          `json:"bundle,omitempty"`
	SalvorYAML string          `json:"salvorYAML,omitempty"`
	Snapshot   *backup.Fetched `json:"snapshot,omitempty"`
}

func getCommand(sess *session.Session, o *flags.Vault) *cobra.Command {
	var g getOptions
	c := &cobra.Command{
		Use:   "get [BACKUP]",
		Short: "Fetch a backup's etcd snapshot, control plane files or salvor.yaml",
		Long: `Fetch the newest proven backup or the named one. It is downloaded in parallel from the
fastest copies, and decrypted and verified on the way. A damaged chunk is fetched from
another copy. Existing files are never overwritten. If the vault has backups of several
clusters, select one with --of.`,
		Example: `  # Fetch the etcd snapshot and the control plane's files
  salvor vault get --snapshot /var/lib/salvor/snap.db --bundle plane/`,
		Args: cobra.MaximumNArgs(1),
	}
	f := c.Flags()
	f.StringVar(&g.snapshot, "snapshot", "", "write the etcd snapshot to this file")
	f.StringVar(&g.bundle, "bundle", "", "write the control plane's files, which include secrets, to this new directory")
	f.StringVar(&g.config, "salvor-yaml", "", "write the backup's salvor.yaml to this file")
	f.StringVar(&g.of, "of", "", "select the cluster by its kube-system UID or etcd cluster ID")
	f.BoolVar(&g.any, "any-cluster", false, "accept a backup of any cluster")
	c.RunE = func(c *cobra.Command, list []string) error {
		if g.snapshot == "" && g.bundle == "" && g.config == "" {
			return exit.Usagef("nothing to fetch: pass --snapshot FILE, --bundle DIR or --salvor-yaml FILE")
		}
		name := ""
		if len(list) == 1 && list[0] != cluster.NewestBackup {
			name = list[0]
		}
		t := &fetch.Transfer{Show: sess.UI.BytesProgress(i18n.Textf("fetching"))}
		return o.With(c.Context(), sess, backup.Options{Progress: t.Moved}, func(ctx context.Context, v *backup.Vault, _ cluster.Config) error {
			return runGet(ctx, sess, v, name, g, t)
		})
	}
	return c
}

// choice returns the backup selection. --of is a kube-system UID if it has the length of a UUID,
// and otherwise an etcd cluster ID.
func (g getOptions) choice(name string) fetch.Choice {
	c := fetch.Choice{Name: name, Of: catalog.Cluster{ID: g.of}, Any: g.any}
	if len(g.of) == 36 {
		c.Of = catalog.Cluster{KubeSystemUID: g.of}
	}
	return c
}

func runGet(ctx context.Context, sess *session.Session, v *backup.Vault, name string, g getOptions, t *fetch.Transfer) error {
	c, err := fetch.Choose(ctx, sess.Workflow().Progress, v, g.choice(name))
	if err != nil {
		return err
	}
	for _, path := range []string{g.snapshot, g.bundle, g.config} {
		if _, err := os.Lstat(path); path != "" && err == nil {
			return i18n.Errorf("%s already exists and will not be overwritten: choose another name", path)
		}
	}
	result := FetchedDocument{Backup: c}
	if g.snapshot != "" {
		t.Expect(c)
		got, err := v.Fetch(ctx, c, g.snapshot)
		if err != nil {
			return fetch.Advise(err)
		}
		result.Snapshot = &got
		sess.UI.Printf("snapshot  %s, %s, from %s in %s\n", got.Path, i18n.Size(got.Bytes), backup.Sources(got.Targets), i18n.Took(got.Took))
	}
	if g.bundle != "" || g.config != "" {
		if err := getBundle(ctx, sess.UI, v, c, g, &result); err != nil {
			return err
		}
	}
	if sess.UI.IsJSON() {
		return sess.UI.JSON("VaultGet", result)
	}
	state := sess.UI.Sprintf("never proven")
	if c.Proven != nil {
		state = sess.UI.Sprintf("proven %s", c.Proven.When.Format(time.RFC3339))
	} else if c.Failed {
		state = sess.UI.Sprintf("its last test restore FAILED")
	}
	sess.UI.Printf("backup    %s of cluster %s, taken %s (%s ago), revision %d, %s\n", c.ID, console.NameOrNone(c.Cluster.Name), c.Created.Format(time.RFC3339),
		i18n.Ago(c.Age), c.Revision, state)
	printNotes(sess.UI, report.Pad(sess.UI.Sprintf("MISSING"), 10), c.Missing)
	return nil
}

func getBundle(ctx context.Context, ui *console.UI, v *backup.Vault, c backup.Candidate, g getOptions, result *FetchedDocument) error {
	b, err := v.Bundle(ctx, c)
	if err != nil {
		return fetch.Advise(err)
	}
	if g.bundle != "" {
		if err := b.Unpack(g.bundle); err != nil {
			return err
		}
		result.Bundle = g.bundle
		ui.Printf("bundle    %s\n", g.bundle)
	}
	if g.config == "" {
		return nil
	}
	f, err := os.OpenFile(g.config, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b.Config)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	result.SalvorYAML = g.config
	return ui.Printf("%s  %s\n", "salvor.yaml", g.config)
}
