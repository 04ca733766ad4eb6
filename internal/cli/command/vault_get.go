package command

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// vaultGetOptions holds the flags of `salvor vault get`.
type vaultGetOptions struct {
	snapshotFile, bundleDir, configFile string
	clusterID                           string
	anyCluster                          bool
}

// FetchedDocument describes a fetched backup.
type FetchedDocument struct {
	Backup backup.Candidate `json:"backup"`
	// Bundle is the directory with the control plane's files, and SalvorYAML is the path of the
	// backup's configuration. Each is present only if it was requested.
	Bundle     string          `json:"bundle,omitempty"`
	SalvorYAML string          `json:"salvorYAML,omitempty"`
	Snapshot   *backup.Fetched `json:"snapshot,omitempty"`
	// Revision is the revision of the snapshot, if the shipped log was replayed on the backup.
	Revision int64 `json:"revision,omitempty"`
}

func vaultGetCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	var opts vaultGetOptions
	c := &cobra.Command{
		Use:   "get [BACKUP]",
		Short: "Fetch a backup's etcd snapshot, control plane files or salvor.yaml",
		Long: `Fetch the named backup, or else the newest intact one. In that case, the snapshot also
has the shipped log that follows it. A backup is downloaded in parallel from the fastest
copies, and decrypted and verified on the way. A damaged chunk is fetched from another
copy. Existing files are never overwritten. If the vault has backups of several
clusters, select one with --of.`,
		Args: cobra.MaximumNArgs(1),
	}
	f := c.Flags()
	f.StringVar(&opts.snapshotFile, "snapshot", "", "write the etcd snapshot to this file")
	f.StringVar(&opts.bundleDir, "bundle", "", "write the control plane's files, which include secrets, to this new directory")
	f.StringVar(&opts.configFile, "salvor-yaml", "", "write the backup's salvor.yaml to this file")
	f.StringVar(&opts.clusterID, "of", "", "select the cluster by its kube-system UID or etcd cluster ID")
	f.BoolVar(&opts.anyCluster, "any-cluster", false, "accept a backup of any cluster")
	c.RunE = func(c *cobra.Command, args []string) error {
		if opts.snapshotFile == "" && opts.bundleDir == "" && opts.configFile == "" {
			return exit.Usagef("nothing to fetch: pass --snapshot FILE, --bundle DIR or --salvor-yaml FILE")
		}
		name := ""
		if len(args) == 1 {
			name = args[0]
		}
		t := &fetch.Transfer{Show: sess.UI.BytesProgress(i18n.Textf("fetching"))}
		return vaultFlags.WithVault(c.Context(), sess, backup.Options{Progress: t.AddBytes}, func(ctx context.Context, v *backup.Vault, _ cluster.Config) error {
			return runVaultGet(ctx, sess, v, name, opts, t)
		})
	}
	return c
}

// query selects the backup. --of is a kube-system UID if it has the length of a UUID,
// and otherwise an etcd cluster ID.
func (opts vaultGetOptions) query(sess *session.Session, name string) backup.Query {
	q := backup.Query{ID: name, Of: catalog.Cluster{ID: opts.clusterID}, AnyCluster: opts.anyCluster, Remark: sess.Workflow().Progress.Remark}
	if len(opts.clusterID) == 36 {
		q.Of = catalog.Cluster{KubeSystemUID: opts.clusterID}
	}
	return q
}

// adviseOf adds a hint to the error of a query that does not show which cluster is meant.
func adviseOf(err error) error {
	if errors.Is(err, backup.ErrSeveralClusters) {
		return i18n.WithHint(err, "to select a cluster instead, pass --of; `salvor vault ls -o json` shows the cluster identities")
	}
	return err
}

// readBundle fetches the files of the selected backup.
func (opts vaultGetOptions) readBundle(ctx context.Context, sess *session.Session, v *backup.Vault, name string) (chosen backup.Candidate, b bundle.Bundle, err error) {
	err = v.Read(ctx, opts.query(sess, name), func(c backup.Candidate) (err error) {
		chosen = c
		if b, err = v.Bundle(ctx, c); err != nil {
			return fetch.Advise(err)
		}
		return nil
	})
	return chosen, b, adviseOf(err)
}

// getSnapshot writes the selected data to opts.snapshotFile.
func getSnapshot(ctx context.Context, sess *session.Session, v *backup.Vault, name string, opts vaultGetOptions, transfer *fetch.Transfer) (result FetchedDocument, err error) {
	err = pitr.ReadNewest(ctx, v, opts.query(sess, name), func(c backup.Candidate, log *pitr.Log) (err error) {
		if log != nil {
			result, err = getLogEnd(ctx, sess, log, opts.snapshotFile)
			return err
		}
		transfer.Expect(c)
		got, err := v.Fetch(ctx, c, opts.snapshotFile)
		if err != nil {
			return fetch.Advise(err)
		}
		result = FetchedDocument{Backup: c, Snapshot: &got}
		return sess.UI.Printf("snapshot  %s, %s, from %s in %s\n", got.Path, i18n.Size(got.Bytes), backup.DescribeSources(got.Targets), i18n.Took(got.Took))
	})
	return result, adviseOf(err)
}

// getLogEnd replays a log to its end next to path, and moves the snapshot there.
func getLogEnd(ctx context.Context, sess *session.Session, log *pitr.Log, path string) (FetchedDocument, error) {
	begin := time.Now()
	img, done, err := fetch.ReplayLog(ctx, sess.Workflow().Progress, log, pitr.RecoveryPoint{}, filepath.Dir(path), nil)
	if err != nil {
		return FetchedDocument{}, err
	}
	if err := errors.Join(backup.MoveToNewName(img.Image, path), done()); err != nil {
		return FetchedDocument{}, err
	}
	got := backup.Fetched{Path: path, Backup: img.Base.ID, Bytes: img.Bytes, SHA256: img.SHA256, Took: time.Since(begin)}
	return FetchedDocument{Backup: img.Base, Snapshot: &got, Revision: img.Revision},
		sess.UI.Printf("snapshot  %s, %s, with the shipped log up to revision %d\n", path, i18n.Size(img.Bytes), img.Revision)
}

func runVaultGet(ctx context.Context, sess *session.Session, v *backup.Vault, name string, opts vaultGetOptions, transfer *fetch.Transfer) (err error) {
	for _, path := range []string{opts.snapshotFile, opts.bundleDir, opts.configFile} {
		if _, err := os.Lstat(path); path != "" && err == nil {
			return i18n.Errorf("%s already exists and will not be overwritten: choose another name", path)
		}
	}
	signer, err := v.UntrustedSigner(ctx)
	if err := cmp.Or(err, caserun.ApproveSigner(ctx, sess.UI, signer)); err != nil {
		return err
	}
	var result FetchedDocument
	if opts.snapshotFile != "" {
		if result, err = getSnapshot(ctx, sess, v, name, opts, transfer); err != nil {
			return err
		}
		name = result.Backup.ID // the files must fit the data
	}
	if opts.bundleDir != "" || opts.configFile != "" {
		if err := getBundle(ctx, sess, v, name, opts, &result); err != nil {
			return err
		}
	}
	chosen := result.Backup
	if sess.UI.IsJSON() {
		return sess.UI.JSON("VaultGet", result)
	}
	state := sess.UI.Sprintf("never proven")
	if chosen.Proven != nil {
		state = sess.UI.Sprintf("proven %s", chosen.Proven.When.Format(time.RFC3339))
	} else if chosen.Failed {
		state = sess.UI.Sprintf("its last test restore FAILED")
	}
	sess.UI.Printf("backup    %s of cluster %s, taken %s (%s ago), revision %d, %s\n", chosen.ID, console.NameOrNone(chosen.Cluster.Name), chosen.Created.Format(time.RFC3339),
		i18n.Ago(chosen.Age), chosen.Revision, state)
	printNotes(sess.UI, report.Pad(sess.UI.Sprintf("MISSING"), 10), chosen.Missing)
	return nil
}

func getBundle(ctx context.Context, sess *session.Session, v *backup.Vault, name string, opts vaultGetOptions, result *FetchedDocument) error {
	c, b, err := opts.readBundle(ctx, sess, v, name)
	if err != nil {
		return err
	}
	ui := sess.UI
	result.Backup = c
	if opts.bundleDir != "" {
		if err := b.Unpack(opts.bundleDir); err != nil {
			return err
		}
		result.Bundle = opts.bundleDir
		ui.Printf("bundle    %s\n", opts.bundleDir)
	}
	if opts.configFile == "" {
		return nil
	}
	f, err := os.OpenFile(opts.configFile, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b.Config)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	result.SalvorYAML = opts.configFile
	return ui.Printf("%s  %s\n", "salvor.yaml", opts.configFile)
}
