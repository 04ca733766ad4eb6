package cli

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// getOptions are the flags of vault get.
type getOptions struct {
	snapshot, bundle, config string
	of                       string
	any                      bool
}

// fetchedDocument is what was fetched.
type fetchedDocument struct {
	Backup backup.Candidate `json:"backup"`
	// Bundle is the folder with the rest of the control plane, SalvorYAML the file of the
	// backup's configuration; each is there where it was asked for.
	Bundle     string          `json:"bundle,omitempty"`
	SalvorYAML string          `json:"salvorYAML,omitempty"`
	Snapshot   *backup.Fetched `json:"snapshot,omitempty"`
}

func (a *app) vaultGetCommand(o *vaultFlags) *cobra.Command {
	var g getOptions
	c := &cobra.Command{
		Use:   "get [BACKUP]",
		Short: "Fetch a backup: its etcd snapshot, its bundle, its salvor.yaml",
		Long: `Get fetches the newest proven backup, or the one that is named: in parallel
ranges from the fastest copies, from another copy where a byte is wrong,
unsealed and verified on the way. Nothing that exists is overwritten. Where the
vault holds backups of several clusters, --of says which is meant.

Example:
  salvor vault get --snapshot /var/lib/salvor/snap.db --bundle plane/

` + exitCodes,
		Args: args(cobra.MaximumNArgs(1)),
	}
	f := c.Flags()
	f.StringVar(&g.snapshot, "snapshot", "", "write the etcd snapshot to this file")
	f.StringVar(&g.bundle, "bundle", "", "write the rest of the control plane into this new folder (it holds secrets)")
	f.StringVar(&g.config, "salvor-yaml", "", "write the backup's salvor.yaml to this file")
	f.StringVar(&g.of, "of", "", "the cluster that is meant: its kube-system UID, or its etcd cluster ID")
	f.BoolVar(&g.any, "any-cluster", false, "take a backup of whatever cluster")
	c.RunE = func(c *cobra.Command, list []string) error {
		if g.snapshot == "" && g.bundle == "" && g.config == "" {
			return usageError{i18n.Errorf("say what to fetch: --snapshot FILE, --bundle DIR, --salvor-yaml FILE")}
		}
		name := ""
		if len(list) == 1 && list[0] != cluster.NewestBackup {
			name = list[0]
		}
		t := &workflow.Transfer{Show: a.bytesProgress("fetch")}
		return a.withVault(c.Context(), o, backup.Options{Progress: t.Moved}, []string{"text", "json"}, func(ctx context.Context, v *backup.Vault, _ cluster.Config) error {
			return a.vaultGet(ctx, v, name, g, t)
		})
	}
	return c
}

// choice says which backup is meant; --of is an identity of Kubernetes or of etcd.
func (g getOptions) choice(name string) workflow.Choice {
	c := workflow.Choice{Name: name, Of: catalog.Cluster{ID: g.of}, Any: g.any}
	if len(g.of) == 36 {
		c.Of = catalog.Cluster{KubeSystemUID: g.of}
	}
	return c
}

func (a *app) vaultGet(ctx context.Context, v *backup.Vault, name string, g getOptions, t *workflow.Transfer) error {
	c, err := a.workflow().ChooseBackup(ctx, v, g.choice(name))
	if err != nil {
		return err
	}
	for _, path := range []string{g.snapshot, g.bundle, g.config} {
		if _, err := os.Lstat(path); path != "" && err == nil {
			return i18n.Errorf("%s exists, and nothing is overwritten: choose another name", path)
		}
	}
	result := fetchedDocument{Backup: c}
	if g.snapshot != "" {
		t.Expect(c)
		got, err := v.Fetch(ctx, c, g.snapshot)
		if err != nil {
			return workflow.AdviseFetch(err)
		}
		result.Snapshot = &got
		if err := a.tell("snapshot  %s, %s, from %s in %s\n", got.Path, i18n.Size(got.Bytes), backup.Sources(got.Targets), i18n.Took(got.Took)); err != nil {
			return err
		}
	}
	if g.bundle != "" || g.config != "" {
		if err := a.getBundle(ctx, v, c, g, &result); err != nil {
			return err
		}
	}
	if a.output == "json" {
		return report.JSON(a.out, "VaultGet", result)
	}
	state := a.word("never proven")
	if c.Proven != nil {
		state = a.word("proven ") + c.Proven.When.Format(time.RFC3339)
	} else if c.Failed {
		state = a.word("its last proof FAILED")
	}
	if err := a.say("backup    %s of cluster %s, made %s (%s ago), revision %d, %s\n", c.ID, orNone(c.Cluster.Name), c.Created.Format(time.RFC3339),
		i18n.Ago(c.Age), c.Revision, state); err != nil {
		return err
	}
	return a.sayNotes(a.word("LACKS     "), c.Missing)
}

func (a *app) getBundle(ctx context.Context, v *backup.Vault, c backup.Candidate, g getOptions, result *fetchedDocument) error {
	b, err := v.Bundle(ctx, c)
	if err != nil {
		return workflow.AdviseFetch(err)
	}
	if g.bundle != "" {
		if err := b.Unpack(g.bundle); err != nil {
			return err
		}
		result.Bundle = g.bundle
		if err := a.tell("bundle    %s\n", g.bundle); err != nil {
			return err
		}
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
	return a.tell("salvor.yaml  %s\n", g.config)
}

// tell is say for text output only.
func (a *app) tell(format string, args ...any) error {
	if a.output == "json" {
		return nil
	}
	return a.say(format, args...)
}
