package datadir

import "github.com/salvor-project/salvor/internal/base/i18n"

// maxDefects limits the number of defects reported for one file.
const maxDefects = 32

// defect is an error that reports damage at a byte offset of a db. The offset is -1 if the damage
// has no particular location.
type defect struct {
	offset int64
	what   i18n.Text
}

func newDefect(offset int64, format string, args ...any) *defect {
	return &defect{offset: offset, what: i18n.Textf(format, args...)}
}

func (d *defect) Error() string { return d.Text().String() }

func (d *defect) Text() i18n.Text { return i18n.Textf("at byte %d: %s", d.offset, d.what) }
