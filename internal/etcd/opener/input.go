package opener

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// Input is a snapshot, a db or a data dir, as plain files. It must be closed.
type Input struct {
	// Name is what to call it. One of several in an archive is called ARCHIVE:PATH.
	Name string
	// DB is the path of the snapshot or db.
	DB string
	// Dir is the path of the data dir, and WAL its WAL directory, which may not exist. Both are empty for a file.
	Dir, WAL string
	// Modified is when it was saved, as far as the times of the files show.
	Modified time.Time
	// ArchiveDamage is set if the compressed file or archive that contains it is damaged.
	ArchiveDamage error
	// DamagedOthers lists the backups that were passed over because they are damaged or failed, and may be newer.
	DamagedOthers []cluster.Damage
	// Undecided is set if other data was found that may have writes which this lacks. Code that restores
	// the data must fail with it.
	Undecided error
	// OtherDataDirs is set if Options.AllDataDirs is. They are closed with this Input.
	OtherDataDirs []*Input

	options Options
	scratch *scratch
	// extracted is set if its files are in scratch, and partial if they could not be read to their end.
	extracted, partial bool
	// trailer is the state of the checksum, or "" if it has not been verified.
	trailer cluster.Trailer
}

// Close removes the temporary files. Those that are open stay readable.
func (in *Input) Close() { in.scratch.close() }

// IsDataDir reports whether the input is a data dir rather than a file.
func (in *Input) IsDataDir() bool { return in.Dir != "" }

// Path returns the path of the data dir or the file.
func (in *Input) Path() string { return cmp.Or(in.Dir, in.DB) }

// HasWAL reports whether the input is a data dir with at least one WAL file.
func (in *Input) HasWAL() bool {
	entries, err := os.ReadDir(in.WAL)
	unreadable := err != nil && !errors.Is(err, os.ErrNotExist) // reading the WAL reports that
	return unreadable || slices.ContainsFunc(entries, func(e os.DirEntry) bool { return filepath.Ext(e.Name()) == ".wal" })
}

// CompleteDB returns the path of a db with all the input's data. For a data dir whose WAL is ahead of its
// db, that is a temporary copy with the missing entries applied.
func (in *Input) CompleteDB(ctx context.Context) (string, error) {
	if !in.IsDataDir() || in.lacksWAL() {
		return in.DB, nil
	}
	disk, err := datadir.InspectCopy(ctx, in.Dir, in.WAL, true)
	dbIsCurrent := disk.DB.OK && disk.Log.OK && disk.Log.Value.ReachIndex <= disk.DB.Value.ConsistentIndex
	if err != nil || dbIsCurrent {
		in.warnOf(walDamage(disk))                           // the WAL may only seem to end where the db does
		return cmp.Or(disk.Received, in.DB), in.Explain(err) // prefer a db that the leader sent
	}
	path, damage, err := in.salvage(ctx, in.WAL)
	in.warnOf(damage)
	return path, err
}

func (in *Input) warnOf(damage []cluster.Damage) {
	for _, d := range damage {
		in.options.remark("warning: %s is damaged, so later writes can be missing: %s", d.File, d.Explain())
	}
}

// walDamage returns the damage to a WAL, apart from a last write that was never acknowledged.
func walDamage(d cluster.DataDir) []cluster.Damage {
	return slices.DeleteFunc(slices.Clone(d.Damage), func(d cluster.Damage) bool { return d.Kind != cluster.DamageWAL })
}

// Snapshot is like CompleteDB, but always turns a data dir into a snapshot file with a checksum. It fails
// with a *DamageError for damage that the result would no longer show. The caller must verify the result.
func (in *Input) Snapshot(ctx context.Context) (string, error) {
	if in.ArchiveDamage != nil || in.IsDataDir() {
		if damage, err := in.Verify(ctx); err != nil {
			return "", err
		} else if damage != nil {
			return "", damage
		}
	}
	wal := in.WAL
	switch {
	case !in.IsDataDir():
		return in.DB, nil
	case in.lacksWAL():
		wal = ""
	}
	path, damage, err := in.salvage(ctx, wal)
	if len(damage) > 0 {
		return "", &DamageError{damage[0].File, damage[0].Explain()}
	}
	return path, err
}

// AddChecksum checks every page of a copied db, and returns the path of a snapshot with its data.
func (in *Input) AddChecksum(ctx context.Context) (string, error) {
	path, _, err := in.salvage(ctx, "")
	return path, err
}

// lacksWAL reports whether a data dir must be read without a WAL, and warns if so. A WAL directory that
// the user has named must exist.
func (in *Input) lacksWAL() bool {
	lacks := in.options.WALDir == "" && !in.HasWAL()
	if lacks {
		in.options.remark("warning: %s has no WAL, so only its db is read, which can lack the last writes; if the WAL is elsewhere, pass --wal-dir", in.Name)
	}
	return lacks
}

// salvage replays a WAL on the db, and returns the damage that may have cost acknowledged writes.
func (in *Input) salvage(ctx context.Context, wal string) (string, []cluster.Damage, error) {
	dir, err := in.scratch.newDir()
	if err != nil {
		return "", nil, err
	}
	r, err := datadir.Salvage(ctx, cluster.MemberFiles{DB: in.DB, WALDir: wal}, filepath.Join(dir, "image.db"), nil)
	if err != nil {
		return "", nil, in.Explain(err)
	}
	if r.Applied > 0 {
		in.options.remark("%s: replayed %d WAL {entry|entries} that {was|were} not in the db yet", in.Name, r.Applied)
	}
	unacknowledged := func(d cluster.Damage) bool { return d.Kind == cluster.DamageTornTail }
	return r.Image, slices.DeleteFunc(in.RenameDamage(r.Damage), unacknowledged), os.Chtimes(r.Image, in.Modified, in.Modified)
}

// Rename replaces the input's temporary path in s with its name.
func (in *Input) Rename(s string) string {
	if !in.extracted {
		return s
	}
	return strings.ReplaceAll(s, in.Path(), in.Name)
}

// RenameText is Rename for the arguments of a message.
func (in *Input) RenameText(t i18n.Text) i18n.Text {
	t.Args, t.Nested = slices.Clone(t.Args), maps.Clone(t.Nested)
	for i := range t.Args {
		t.Args[i] = in.Rename(t.Args[i])
	}
	for i, nested := range t.Nested {
		t.Nested[i] = in.RenameText(nested)
	}
	return t
}

// RenameDamage is Rename for a list of damage.
func (in *Input) RenameDamage(damage []cluster.Damage) []cluster.Damage {
	damage = slices.Clone(damage)
	for i, d := range damage {
		damage[i].File, damage[i].What, damage[i].WhatText = in.Rename(d.File), in.Rename(d.What), in.RenameText(d.WhatText)
	}
	return damage
}

// Explain is Rename for an error, which may be nil.
func (in *Input) Explain(err error) error {
	if err == nil || !in.extracted {
		return err
	}
	return renamedError{err, in.RenameText(i18n.ErrorText(err))}
}

type renamedError struct {
	cause error
	text  i18n.Text
}

func (e renamedError) Error() string   { return e.text.String() }
func (e renamedError) Text() i18n.Text { return e.text }
func (e renamedError) Unwrap() error   { return e.cause }
