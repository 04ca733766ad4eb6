package userfile

import (
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode converts text that starts with a byte order mark to UTF-8 without one. Notepad writes a mark
// for UTF-8, and PowerShell's > operator writes UTF-16. Any other content is returned as it is.
func Decode(b []byte) []byte {
	if text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), b); err == nil {
		return text
	}
	return b
}
