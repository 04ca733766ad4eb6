package bolt

import "github.com/salvor-project/salvor/internal/base/i18n"

// MaxDefects limits the number of defects reported for one file.
const MaxDefects = 32

// Defect is an error that reports damage at a byte offset of a db. The offset is -1 if the damage
// has no particular location.
type Defect struct {
	Offset int64
	What   i18n.Text
}

// NewDefect returns a defect with a translatable description.
func NewDefect(offset int64, format string, args ...any) *Defect {
	return &Defect{Offset: offset, What: i18n.Textf(format, args...)}
}

func (d *Defect) Error() string { return d.Text().String() }

// Text returns the translatable message.
func (d *Defect) Text() i18n.Text { return i18n.Textf("at byte %d: %s", d.Offset, d.What) }
