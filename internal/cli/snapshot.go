package cli

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

func (a *app) snapshotCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "snapshot",
		Short: "Inspect, check, salvage, restore and compare etcd's files at rest",
		Long: `Snapshot works on a snapshot file, a bare db file or a data dir, while nothing
runs. What it reads it never changes, and it never waits for a running etcd.

` + exitCodes,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(a.snapshotInspectCommand(), a.snapshotCheckCommand(), a.snapshotSalvageCommand(), a.snapshotRestoreCommand(),
		a.snapshotDiffCommand(), a.snapshotStatusCommand(), a.snapshotListCommand(), a.snapshotGetCommand())
	return c
}

// subject is what a snapshot command was pointed at.
type subject struct {
	path string
	// db is the db or snapshot file; wal is the folder of the log, empty
	// unless path is a data dir.
	db, wal string
	dir     bool
}

// newSubject tells a data dir from a file. walDir may name the log's folder of
// a data dir that keeps it elsewhere.
func newSubject(path, walDir string) (subject, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return subject{}, i18n.WithHint(i18n.Errorf("%s: %w", path, fs.ErrNotExist), "give a snapshot file, a db file or a data dir")
	case err != nil:
		return subject{}, err
	case !info.IsDir():
		if walDir != "" {
			return subject{}, usageError{i18n.Errorf("--wal-dir belongs to a data dir, but %s is a file", path)}
		}
		return subject{path: path, db: path}, nil
	}
	member := datadir.MemberOf(path)
	if m, err := os.Stat(member); err != nil || !m.IsDir() {
		return subject{}, i18n.WithHint(i18n.Errorf("%s is a folder but no etcd data dir: it has no folder member", path), "a data dir is what etcd's --data-dir names, for example /var/lib/etcd")
	}
	s := subject{path: path, db: filepath.Join(member, "snap", "db"), wal: walDir, dir: true}
	if walDir == "" {
		s.wal = filepath.Join(member, "wal")
	}
	return s, nil
}

// image gives a db file with everything that a subject holds. For a data dir
// whose log goes on behind its db that is a salvaged copy in a folder of its
// own below scratch, which done removes.
func (a *app) image(ctx context.Context, s subject, scratch string) (path string, done func(), err error) {
	done = func() {}
	if !s.dir {
		return s.db, done, nil
	}
	path, applied, remove, err := collect.Image(ctx, s.path, s.wal, scratch)
	if err != nil {
		return "", done, i18n.WithHint(err, "`salvor snapshot inspect %s` tells what is wrong with it", s.path)
	}
	if applied > 0 {
		a.remark("%s: %d entries of the log behind its db are taken in", s.path, applied)
	}
	return path, func() { _ = remove() }, nil
}

// text writes to standard output what may hold names and words of others.
func (a *app) text(format string, args ...any) error {
	_, err := io.WriteString(a.out, cluster.Printable(worded(a.spoken(), format, args...)))
	return err
}

// line is text that has to stay one line, whatever the names in it.
func (a *app) line(format string, args ...any) error {
	_, err := io.WriteString(a.out, cluster.PrintableLine(worded(a.spoken(), format, args...))+"\n")
	return err
}

// remark is a line on standard error, translated as an error is.
func (a *app) remark(format string, args ...any) {
	_, _ = io.WriteString(a.err, cluster.PrintableLine(worded(a.language(), format, args...))+"\n")
}

// logBeside warns of a db that is named by itself although it lies in a data dir
// whose log goes on behind it.
func (a *app) logBeside(ctx context.Context, s subject) {
	abs, err := filepath.Abs(s.path)
	dir, inside := strings.CutSuffix(abs, filepath.Join(string(filepath.Separator), "member", "snap", "db"))
	if err != nil || s.dir || !inside {
		return
	}
	d, err := datadir.Glance(ctx, dir, "")
	if err != nil || !d.DB.OK || !d.Log.OK || d.Log.Value.ReachIndex <= d.DB.Value.ConsistentIndex {
		return
	}
	a.remark("careful: the log beside %s goes on for %d entries that it lacks, acknowledged writes among them: give %s instead",
		s.path, d.Log.Value.ReachIndex-d.DB.Value.ConsistentIndex, dir)
}

// flags that several snapshot commands have.
type scratchFlag struct{ dir string }

func (f *scratchFlag) add(c *cobra.Command) {
	c.Flags().StringVar(&f.dir, "scratch", "", "folder for the copy of a data dir whose log is ahead of its db (default: the temporary folder)")
}

func addWALDir(c *cobra.Command, to *string) {
	c.Flags().StringVar(to, "wal-dir", "", "folder of the log, when the data dir does not hold it")
}
