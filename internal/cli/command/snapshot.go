package command

import (
	"context"
	"errors"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Snapshot returns `salvor snapshot`.
func Snapshot(sess *session.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "snapshot",
		Short: "Inspect, check, salvage, restore and compare etcd's files offline",
		Long: `Work with a snapshot file, a db file or a data dir. These commands never modify
their input, do not need etcd to be running, and never wait for a running etcd.

A file can be compressed or archived, in a directory of backups, or piped in as -.
It can also be in S3: s3://BUCKET/KEY, or s3://BUCKET/PREFIX/ for the newest.`,
		Args: cobra.NoArgs,
	}
	c.AddCommand(snapshotInspectCommand(sess), snapshotCheckCommand(sess), snapshotSalvageCommand(sess), snapshotRestoreCommand(sess),
		snapshotDiffCommand(sess), snapshotStatusCommand(sess), snapshotListCommand(sess), snapshotGetCommand(sess))
	return c
}

// openInput opens a source that was named on the command line. The caller must close it.
func openInput(ctx context.Context, sess *session.Session, name string, source flags.Source) (*opener.Input, error) {
	o, err := source.OpenOptions(sess)
	if err != nil {
		return nil, err
	}
	in, err := objects.OpenFile(ctx, name, o)
	if errors.Is(err, opener.ErrNotDataDir) {
		err = exit.UsageError(err)
	}
	return in, err
}

// sourceIn returns the flags of a source with a WAL directory and a scratch directory, which may be empty.
func sourceIn(walDir, scratch string) flags.Source {
	return flags.Source{WALDir: walDir, Scratch: flags.Scratch{Dir: scratch}}
}

// openToShow opens a source whose data is only shown, and warns if it is damaged. db has all that data.
func openToShow(ctx context.Context, sess *session.Session, name string, source flags.Source) (in *opener.Input, db string, err error) {
	if in, err = openInput(ctx, sess, name, source); err != nil {
		return nil, "", err
	}
	if _, err = in.Accept(ctx, true); err == nil {
		db, err = completeDB(ctx, in)
	}
	if err != nil {
		in.Close()
		return nil, "", err
	}
	return in, db, nil
}

func completeDB(ctx context.Context, in *opener.Input) (string, error) {
	db, err := in.CompleteDB(ctx)
	if err != nil {
		return "", i18n.WithHint(err, "run `salvor snapshot inspect %s` to see what is wrong with it", cmdline.QuoteShell(in.Name))
	}
	return db, nil
}

// warnIfWALAhead prints a warning if s is the db file of a data dir whose WAL has newer entries.
func warnIfWALAhead(ctx context.Context, ui *console.UI, input *opener.Input) {
	abs, err := filepath.Abs(input.DB)
	dir, inside := strings.CutSuffix(abs, filepath.Join(string(filepath.Separator), "member", "snap", "db"))
	if err != nil || input.IsDataDir() || !inside {
		return
	}
	d, err := datadir.QuickInspect(ctx, dir, "")
	if err != nil || !d.DB.OK || !d.Log.OK || d.Log.Value.ReachIndex <= d.DB.Value.ConsistentIndex {
		return
	}
	ui.Noticef("warning: %s lacks %d {entry|entries} that {is|are} in the WAL next to it, which can include acknowledged writes: pass the data dir %s instead",
		input.DB, d.Log.Value.ReachIndex-d.DB.Value.ConsistentIndex, dir)
}
