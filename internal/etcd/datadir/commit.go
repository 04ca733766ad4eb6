package datadir

import (
	"bytes"
	"fmt"
)

// Commit tells by its beginning whether a file is a db, and names its last commit:
// of two files with the same one, one is a copy of the other. It takes a page and
// 80 bytes.
func Commit(b []byte) (commit string, ok bool) {
	m, _, err := readMeta(bytes.NewReader(b))
	if err != nil {
		return "", false
	}
	return fmt.Sprintf("%d/%d/%d/%d", m.txid, m.root, m.freelist, m.end), true
}
