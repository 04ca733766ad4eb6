package backups

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// CopyStateText returns the state of an unusable copy as a translatable message.
func CopyStateText(s catalog.CopyState) i18n.Text {
	switch s {
	case catalog.Damaged:
		return i18n.Textf("damaged")
	case catalog.Incomplete:
		return i18n.Textf("incomplete")
	case catalog.Unavailable:
		return i18n.Textf("unavailable")
	}
	return i18n.Verbatim(string(s))
}
