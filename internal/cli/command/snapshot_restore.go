package command

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// snapshotRestoreOptions holds the flags of `salvor snapshot restore`. Those that etcdutl also has keep
// its names and meanings (etcdutl/etcdutl/snapshot_command.go).
type snapshotRestoreOptions struct {
	dataDir, walDir   string
	name              string
	initialCluster    string
	token             string
	peerURLs          string
	skipHashCheck     bool
	bumpRevision      uint64
	markCompacted     bool
	kubernetesBump    int64
	mmapSize          uint64
	targetVersion     string
	allMembersDir     string
	compact, newToken bool
	vault             flags.Vault
}

func snapshotRestoreCommand(sess *session.Session) *cobra.Command {
	var o snapshotRestoreOptions
	c := &cobra.Command{
		Use:   "restore FILE|vault:BACKUP",
		Short: "Create data dirs from a snapshot, like \"etcdutl snapshot restore\"",
		Long: `Create a data dir from a snapshot, a db file (with --skip-hash-check) or another
data dir. It is written under a temporary name, synced, and then renamed. etcdutl's
flags have the same meaning here. Leases are restored. Alarms, the old membership and
a pending downgrade are not.

For Kubernetes data, the revision is raised by a multiple of 1000000000 and marked as
compacted, so that clients list again instead of missing writes. For a single member or
a random token, that multiple grows, so that each restore starts above the last one.
Members that are restored one by one get the same result, and a second such restore
asks for a higher --bump-revision. --bump-revision 0 keeps the revision and the
default token, as etcdutl does.

vault:BACKUP restores a backup while it is being fetched from the vault in salvor.yaml
or --target. The data dir appears only after all data is verified. With --compact, the
whole snapshot is temporarily stored in an unlinked file next to the result.

vault:newest is the newest intact backup, plus the log shipped after it.
vault:newest@POINT replays that log up to a time (@15:04:05), a revision or
@delete/namespaces/NAME. If only one of several members is restored from the log, the
revision is appended to the token, so that members with different data cannot join.`,
		Args: cobra.ExactArgs(1),
	}
	o.addFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.validate(c); err != nil {
			return err
		}
		if source := cluster.ParseSource(args[0]); source.Kind == cluster.SourceVault {
			return restoreFromVault(c.Context(), sess, source.Name, o)
		}
		return restoreSnapshot(c.Context(), sess, args[0], o)
	}
	return c
}

func (o *snapshotRestoreOptions) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.dataDir, "data-dir", "", "data dir to create (default: NAME.etcd)")
	f.StringVar(&o.walDir, "wal-dir", "", "WAL directory to create (default: inside the data dir)")
	f.StringVar(&o.name, "name", "default", "name of the member")
	f.StringVar(&o.initialCluster, "initial-cluster", "default=http://localhost:2380", "all members, as comma-separated NAME=PEER_URL pairs")
	f.StringVar(&o.token, "initial-cluster-token", "", "token of the new cluster; use a new one for each restore, so that members of the old cluster cannot join (default: random with --all-members, otherwise etcd-cluster)")
	f.StringVar(&o.peerURLs, "initial-advertise-peer-urls", "http://localhost:2380", "comma-separated peer URLs of the member")
	f.BoolVar(&o.skipHashCheck, "skip-hash-check", false, "accept a file without a sha256 trailer, such as a db copied from a data dir, or with a wrong one")
	f.Uint64Var(&o.bumpRevision, "bump-revision", 0, "add this to the newest revision, so that no watcher sees a revision twice (default: at least 1000000000 for Kubernetes data, otherwise 0)")
	f.BoolVar(&o.markCompacted, "mark-compacted", false, "mark everything up to the new revision as compacted, so that watchers list again (default: whenever the revision is bumped)")
	f.Uint64Var(&o.mmapSize, "initial-memory-map-size", 0, "ignored; accepted for compatibility with etcdutl")
	f.StringVar(&o.targetVersion, "target-version", "", "write the format of etcd 3.4, 3.5, 3.6 or 3.7 (default: the snapshot's version)")
	f.StringVar(&o.allMembersDir, "all-members", "", "create the data dir of every member in --initial-cluster as DIR/NAME, in one pass over the data")
	f.BoolVar(&o.compact, "compact", false, "keep only the latest revision of each key; the db is smaller, and etcd need not compact it at startup")
	o.vault.AddFlags(c)
	f.BoolVar(&o.newToken, "new-token", false, "generate a random --initial-cluster-token and print it")
}

// validate rejects conflicting flags, and fills in the token and the default data dir.
func (o *snapshotRestoreOptions) validate(c *cobra.Command) error {
	given := c.Flags().Changed
	if !given("bump-revision") && o.markCompacted {
		o.bumpRevision = plan.DefaultBump
	}
	if !given("mark-compacted") {
		o.markCompacted = o.bumpRevision > 0
	}
	if !given("bump-revision") && !given("mark-compacted") {
		o.kubernetesBump = plan.DefaultBump
	}
	switch {
	case (o.bumpRevision > 0) != o.markCompacted:
		return exit.Usagef("--bump-revision and --mark-compacted must be used together")
	case o.bumpRevision > 1<<62:
		return exit.Usagef("--bump-revision %d is too high", o.bumpRevision)
	case o.allMembersDir != "" && (given("name") || given("data-dir") || given("wal-dir") || given("initial-advertise-peer-urls")):
		return exit.Usagef("--all-members cannot be combined with --name, --data-dir, --wal-dir or --initial-advertise-peer-urls")
	case o.newToken && given("initial-cluster-token"):
		return exit.Usagef("--new-token and --initial-cluster-token are mutually exclusive")
	case o.targetVersion != "" && !slices.Contains(datadir.Targets(), datadir.Target(o.targetVersion)):
		return exit.Usagef("unsupported --target-version %s: use one of %v", o.targetVersion, datadir.Targets())
	}
	if !given("initial-cluster-token") {
		o.chooseToken(given("bump-revision") && o.bumpRevision == 0)
	}
	if o.dataDir == "" {
		o.dataDir = o.name + ".etcd"
	}
	return nil
}

// chooseToken sets the token if none was given. Members that are restored by separate runs need the same one.
func (o *snapshotRestoreOptions) chooseToken(likeEtcdutl bool) {
	o.token = "etcd-cluster"
	if o.newToken = o.newToken || o.allMembersDir != "" && !likeEtcdutl; o.newToken {
		var b [16]byte
		_, _ = rand.Read(b[:]) // crypto/rand never returns an error
		o.token = hex.EncodeToString(b[:])
	}
}

// othersFollow reports whether the cluster has members that are restored by other runs.
func (o *snapshotRestoreOptions) othersFollow() bool {
	all, _ := datadir.AllMembers("", o.initialCluster) // the restore reports an invalid list
	return o.allMembersDir == "" && len(all) > 1
}

// members returns the members whose data dirs are to be created.
func (o *snapshotRestoreOptions) members() ([]datadir.RestoreMember, error) {
	if o.allMembersDir == "" {
		return []datadir.RestoreMember{{Name: o.name, Dir: o.dataDir, WALDir: o.walDir, PeerURLs: strings.Split(o.peerURLs, ",")}}, nil
	}
	list, err := datadir.AllMembers(o.allMembersDir, o.initialCluster)
	if err != nil {
		return nil, exit.UsageError(err)
	}
	return list, nil
}

// RestoreDocument describes the data dirs that were created from a snapshot.
type RestoreDocument struct {
	datadir.Restored
	// Token is the cluster token.
	Token string `json:"token"`
	// Backup is the ID of the restored backup, if the source was the vault.
	Backup string `json:"backup,omitempty"`
	// Unproven is set if the source has failed its checksum, so that any value may be wrong. It says why, in English.
	Unproven string `json:"unproven,omitempty"`

	unproven i18n.Text
}

func restoreSnapshot(ctx context.Context, sess *session.Session, name string, o snapshotRestoreOptions) error {
	ui := sess.UI
	members, err := o.members()
	if err != nil {
		return err
	}
	from := flags.Source{Options: objects.Options{ForRecovery: true}}
	if info, err := os.Stat(name); err == nil && info.IsDir() { // replay its WAL on the disk that is meant for the data
		from.Scratch.Dir = nearestExistingDir(filepath.Dir(filepath.Clean(members[0].Dir)))
	}
	input, err := openInput(ctx, sess, name, from)
	if err != nil {
		return err
	}
	defer input.Close()
	if input.Undecided != nil {
		return input.Undecided
	}
	var unproven i18n.Text
	if restoreVerifies := !o.skipHashCheck && !input.IsDataDir() && input.ArchiveDamage == nil; !restoreVerifies {
		if unproven, err = input.Accept(ctx, o.skipHashCheck); err != nil {
			return err
		}
	}
	source, err := completeDB(ctx, input)
	if err != nil {
		return err
	}
	warnIfWALAhead(ctx, ui, input)
	options := o.datadirOptions(sess, members)
	// The db file of a data dir never has a checksum trailer.
	ownDB := source == input.DB && input.IsDataDir()
	options.Source, options.SkipHashCheck = source, o.skipHashCheck || ownDB
	r, err := datadir.Restore(ctx, options, ui.BytesProgress(i18n.Textf("restoring")))
	if err != nil {
		printEtcdutlError(ui, err)
		return input.Explain(err)
	}
	return o.finish(sess, RestoreDocument{Restored: r, Token: o.token, Unproven: unproven.String(), unproven: unproven})
}

// printEtcdutlError prints etcdutl's message for a checksum error, because scripts written for
// etcdutl match it (etcdutl/snapshot/v3_snapshot.go, copyAndVerifyDB).
func printEtcdutlError(ui *console.UI, err error) {
	var t *datadir.TrailerError
	switch {
	case ui.IsJSON() || !errors.As(err, &t):
	case t.Trailer == cluster.TrailerMissing:
		ui.Noticef("Error: snapshot missing hash but --skip-hash-check=false")
	case t.Expected != nil:
		ui.Noticef("Error: expected sha256 %x, got %x", t.Expected, t.Got)
	}
}

// datadirOptions converts the flags into options for datadir.Restore.
func (o *snapshotRestoreOptions) datadirOptions(sess *session.Session, list []datadir.RestoreMember) datadir.RestoreOptions {
	return datadir.RestoreOptions{
		SkipHashCheck: o.skipHashCheck, Members: list, InitialCluster: o.initialCluster, Token: o.token,
		BumpRevision: int64(o.bumpRevision), MarkCompacted: o.markCompacted, KubernetesBump: o.kubernetesBump,
		KubernetesFloor: o.revisionFloor(sess), KubernetesAbove: o.earlierRevision(sess, list),
		Compact: o.compact, Target: datadir.Target(o.targetVersion),
	}
}

// nearestExistingDir returns path if it is a directory, and otherwise its nearest ancestor that is.
func nearestExistingDir(path string) string {
	for {
		info, err := os.Stat(path)
		if err == nil && info.IsDir() || filepath.Dir(path) == path {
			return path
		}
		path = filepath.Dir(path)
	}
}

func showRestored(ui *console.UI, r RestoreDocument) error {
	if len(r.SameIDs) > 0 {
		ui.Noticef("warning: %d {member|members} of the new cluster {has the same ID as an old member|have the same IDs as old members}, so an old member that restarts can join and corrupt it; use --new-token to get new IDs", len(r.SameIDs))
	}
	if ui.IsJSON() {
		return ui.JSON("SnapshotRestore", r)
	}
	sheet := console.Sheet{Lang: ui.OutputLanguage()}
	sheet.Row(i18n.Textf("cluster ID"), "%s", r.ClusterID)
	sheet.Row(i18n.Textf("token"), "%s", r.Token)
	sheet.Row(i18n.Verbatim("revision"), "%d, compacted at %d", r.Revision, r.CompactRevision)
	sheet.Row(i18n.Textf("content"), "%d live {key|keys}, %d {revision|revisions}, %s", r.Keys, r.Records, i18n.Size(r.Bytes))
	if r.Unproven != "" {
		sheet.Row(i18n.Textf("UNPROVEN"), "%s", r.unproven)
	}
	for _, m := range r.Members {
		sheet.Row(i18n.Verbatim("added member"), "%s %s in %s", m.MemberID, m.Name, m.Dir) // scripts written for etcdutl match this label
	}
	return ui.Printf("%s", sheet.String())
}
