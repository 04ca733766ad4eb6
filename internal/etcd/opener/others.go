package opener

import (
	"bytes"
	"encoding/binary"
	"errors"
	"path"
	"regexp"
	"slices"
	"strconv"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// deltaName matches a delta snapshot of gardener, and captures its last revision
// (github.com/gardener/etcd-backup-restore, pkg/types/snapstore.go).
var deltaName = regexp.MustCompile(`(?:^|/)Incr-\d+-(\d+)-\d+[^/]*$`)

// What a file can be instead of a db.
var (
	errSQLite = i18n.WithHint(i18n.Errorf("it is a SQLite database, such as the state.db of k3s, and Salvor reads only etcd's data"),
		"to restore k3s on SQLite, see https://docs.k3s.io/datastore/backup-restore")
	errText        = i18n.Errorf("its content is text, not an etcd db")
	errEmpty       = i18n.Errorf("its content is empty")
	errDestroyed   = i18n.Errorf("its content is not an etcd db, or the first pages of the db are destroyed")
	errUnknownForm = i18n.WithHint(i18n.Errorf("its content is not an etcd db in any form that Salvor reads"),
		"extract it with the program that wrote it; if it is a damaged db, try `salvor snapshot salvage --last-resort`")
	errFailedBackup = i18n.Errorf("it is named like a newer backup, but contains no etcd snapshot")
	errFirstPart    = i18n.WithHint(i18n.Errorf("it is the first part of a split file"), "join the parts with cat, pipe them to Salvor, and pass - as the source")
)

// others records the files of an input that are no snapshots, but that a user should know of.
type others struct {
	skipped []skippedFile
	// deltaRevision is the last revision in gardener's delta snapshots.
	deltaRevision int64
	isVelero      bool
	// current is the entry of the directory that is being read.
	current dirEntry
}

type skippedFile struct {
	name string
	why  error
	// in is the entry of the directory that it is or belongs to.
	in dirEntry
}

func (o *others) skip(name string, why error) {
	o.skipped = append(o.skipped, skippedFile{cluster.PrintableLine(name), why, o.current})
}

// noteDelta reports whether a path is that of a delta snapshot.
func (o *others) noteDelta(path string) bool {
	m := deltaName.FindStringSubmatch(path)
	if m != nil {
		revision, _ := strconv.ParseInt(m[1], 10, 64) // too many digits give the largest value
		o.deltaRevision = max(o.deltaRevision, revision)
	}
	return m != nil
}

// noteOther records a file that is not a db, if it was probably meant as the backup. entry is its path, or
// "" for the only content of a compressed file or a pipe.
func (o *others) noteOther(name, entry string, head []byte) {
	o.isVelero = o.isVelero || entry == "velero-backup.json" || entry == "metadata/version"
	switch {
	case o.noteDelta(entry), isAppleDouble(head):
	case isSQLite(head):
		o.skip(name, errSQLite)
	case entry != "" && !isNamedLikeDB(entry):
	case len(head) == 0:
		o.skip(name, errEmpty)
	case archive.IsText(head):
		o.skip(name, errText)
	case isUnknownForm(name, head):
		o.skip(name, errUnknownForm)
	default:
		o.skip(name, errDestroyed)
	}
}

// isAppleDouble recognizes the file "._NAME" in which macOS keeps the attributes of NAME (RFC 1740).
func isAppleDouble(head []byte) bool { return bytes.HasPrefix(head, []byte("\x00\x05\x16\x07")) }

func isNamedLikeDB(name string) bool {
	return slices.Contains([]string{".db", ".snapshot", ".backup"}, path.Ext(archive.TrimSuffixes(name)))
}

// isUnknownForm reports whether nothing indicates that binary content was a db: not its name, not zeros in place
// of the first page, and no page that starts with its own number (bbolt: internal/common/page.go).
func isUnknownForm(name string, head []byte) bool {
	const pageSize = 4096
	if archive.IsText(head) || isDB(head) || isNamedLikeDB(name) || path.Base(name) == "db" {
		return false
	}
	for at := 0; at+8 <= len(head); at += pageSize {
		if binary.LittleEndian.Uint64(head[at:]) == uint64(at/pageSize) {
			return false
		}
	}
	return true
}

// CheckForm fails if the input is a plain file in an unknown form. Reading it as a db would report damage that
// it may not have.
func (in *Input) CheckForm() error {
	if head, err := readHead(in.DB); err == nil && !in.IsDataDir() && isUnknownForm(in.Name, head) {
		return skippedFile{name: in.Name, why: errUnknownForm}.unreadableError()
	}
	return nil
}

func (f skippedFile) isDamaged() bool {
	_, corrupt := errors.AsType[*archive.CorruptError](f.why)
	return corrupt || errors.Is(f.why, errEmpty) || errors.Is(f.why, errDestroyed) || errors.Is(f.why, errFailedBackup)
}

// hasNoSnapshot reports whether the file was read, and is something else.
func (f skippedFile) hasNoSnapshot() bool {
	return errors.Is(f.why, errText) || errors.Is(f.why, errSQLite) || errors.Is(f.why, errUnknownForm)
}

func (o *others) warnOfSkipped(options Options) {
	unread := slices.DeleteFunc(slices.Clone(o.skipped), func(f skippedFile) bool { return errors.Is(f.why, errText) })
	for _, f := range unread[:min(len(unread), maxListed)] {
		options.remark("warning: cannot read %s: %s", f.name, f.why)
	}
	if more := len(unread) - maxListed; more > 0 {
		options.remark("  and %d more", more)
	}
}

// explainNone returns the error for an input in which nothing was found.
func (o *others) explainNone(name string) error {
	// A file that could not be read may be intact, so it is named first.
	if i := slices.IndexFunc(o.skipped, func(f skippedFile) bool { return !f.isDamaged() && !f.hasNoSnapshot() }); i >= 0 {
		return o.skipped[i].unreadableError()
	}
	if i := slices.IndexFunc(o.skipped, skippedFile.isDamaged); i >= 0 {
		return &DamageError{o.skipped[i].name, i18n.ErrorText(o.skipped[i].why)}
	}
	err := i18n.Errorf("%s: %w", name, ErrNoSnapshot)
	switch {
	case o.isVelero:
		return i18n.WithHint(err, "it is a Velero backup: to read its objects, use the source velero:%s", name)
	case o.deltaRevision > 0:
		return i18n.WithHint(err, "it has only gardener's delta snapshots: name the directory that also has a file Full-…")
	case len(o.skipped) > 0:
		return otherContentError{o.skipped[0].unreadableError()}
	}
	return i18n.WithHint(err, "pass a snapshot file, or the value of etcd's --data-dir flag, for example /var/lib/etcd")
}

func (f skippedFile) unreadableError() error {
	err := i18n.Errorf("cannot read %s: %w", f.name, f.why)
	if _, encrypted := errors.AsType[*archive.EncryptedError](f.why); encrypted {
		return i18n.WithHint(err, "decrypt it first; to keep no decrypted copy, pipe it to Salvor and pass - as the source")
	}
	return err
}

// otherContentError is an ErrNoSnapshot that says what the input is instead.
type otherContentError struct{ error }

func (e otherContentError) Text() i18n.Text      { return i18n.ErrorText(e.error) }
func (e otherContentError) Unwrap() error        { return e.error }
func (e otherContentError) Is(target error) bool { return target == ErrNoSnapshot }
