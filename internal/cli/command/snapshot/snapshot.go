// Package snapshot implements `salvor snapshot`, which works on etcd's files offline.
package snapshot

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/collect"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Command returns `salvor snapshot`.
func Command(sess *session.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "snapshot",
		Short: "Inspect, check, salvage, restore and compare etcd's files offline",
		Long: `Work with a snapshot file, a db file or a data dir. These commands never modify
their input, do not need etcd to be running, and never wait for a running etcd.

Except for salvage, they also read a zipped snapshot, as k3s and RKE2 write it, and
one in S3: s3://BUCKET/KEY, or s3://BUCKET/PREFIX/ for the newest.`,
		Args: cobra.NoArgs,
	}
	c.AddCommand(inspectCommand(sess), checkCommand(sess), salvageCommand(sess), restoreCommand(sess),
		diffCommand(sess), statusCommand(sess), listCommand(sess), getCommand(sess))
	return c
}

// etcdInput is a snapshot file, db file or data dir that was named on the command line.
type etcdInput struct {
	path string
	// db is the db or snapshot file. wal is the WAL directory, and is empty unless path is a
	// data dir.
	db, wal   string
	isDataDir bool
}

// openInput is like newEtcdInput, but also accepts a snapshot that is zipped or in S3. Its db is then a
// copy below scratch, which remove deletes.
func openInput(ctx context.Context, sess *session.Session, name, walDir, scratch string) (input etcdInput, remove func(), err error) {
	o, err := (&flags.Source{Scratch: flags.Scratch{Dir: scratch}}).OpenOptions(sess)
	if err != nil {
		return input, nil, err
	}
	path, remove, err := objects.PlainFile(ctx, name, o)
	if err != nil {
		return input, nil, err
	}
	if input, err = newEtcdInput(path, walDir); err != nil {
		remove()
		return input, nil, err
	}
	input.path = name
	return input, remove, nil
}

// rename makes damage in a temporary copy refer to the name that was given.
func (in etcdInput) rename(damage []cluster.Damage) {
	for i := range damage {
		if !in.isDataDir && damage[i].File == in.db {
			damage[i].File = in.path
		}
	}
}

// newEtcdInput determines whether path is a data dir or a file. walDir is the WAL directory if it
// is outside the data dir, and otherwise empty.
func newEtcdInput(path, walDir string) (etcdInput, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return etcdInput{}, i18n.WithHint(i18n.Errorf("%s: %w", path, fs.ErrNotExist), "pass a snapshot file, a db file or a data dir")
	case err != nil:
		return etcdInput{}, err
	case !info.IsDir():
		if walDir != "" {
			return etcdInput{}, exit.Usagef("--wal-dir requires a data dir, but %s is a file", path)
		}
		return etcdInput{path: path, db: path}, nil
	}
	member := datadir.MemberDir(path)
	if m, err := os.Stat(member); err != nil || !m.IsDir() {
		return etcdInput{}, i18n.WithHint(i18n.Errorf("%s is not an etcd data dir: it has no member subdirectory", path), "pass the value of etcd's --data-dir flag, for example /var/lib/etcd")
	}
	s := etcdInput{path: path, db: filepath.Join(member, "snap", "db"), wal: walDir, isDataDir: true}
	if walDir == "" {
		s.wal = filepath.Join(member, "wal")
	}
	return s, nil
}

// completeDB returns a db file with all the data of s. If s is a data dir whose WAL is ahead of
// its db, that is a salvaged copy in a new directory below scratch, which done removes.
func completeDB(ctx context.Context, ui *console.UI, input etcdInput, scratch string) (path string, done func(), err error) {
	done = func() {}
	if !input.isDataDir {
		return input.db, done, nil
	}
	path, applied, remove, err := collect.Image(ctx, input.path, input.wal, scratch)
	if err != nil {
		return "", done, i18n.WithHint(err, "run `salvor snapshot inspect %s` to see what is wrong with it", input.path)
	}
	if applied > 0 {
		ui.Noticef("%s: including %d WAL {entry|entries} that its db had not applied yet", input.path, applied)
	}
	return path, func() { _ = remove() }, nil
}

// warnIfWALAhead prints a warning if s is the db file of a data dir whose WAL has newer entries.
func warnIfWALAhead(ctx context.Context, ui *console.UI, input etcdInput) {
	abs, err := filepath.Abs(input.path)
	dir, inside := strings.CutSuffix(abs, filepath.Join(string(filepath.Separator), "member", "snap", "db"))
	if err != nil || input.isDataDir || !inside {
		return
	}
	d, err := datadir.QuickInspect(ctx, dir, "")
	if err != nil || !d.DB.OK || !d.Log.OK || d.Log.Value.ReachIndex <= d.DB.Value.ConsistentIndex {
		return
	}
	ui.Noticef("warning: %s lacks %d {entry|entries} that {is|are} in the WAL next to it, which can include acknowledged writes: pass the data dir %s instead",
		input.path, d.Log.Value.ReachIndex-d.DB.Value.ConsistentIndex, dir)
}
