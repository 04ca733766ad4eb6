package datadir

import (
	"bytes"
	"fmt"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// LastCommitID identifies the last commit of the db that starts with b. Two files with the same ID
// are copies of each other. ok is false if b is not the start of a db. It needs the first page
// plus 80 bytes.
func LastCommitID(b []byte) (commit string, ok bool) {
	m, _, err := bolt.ReadMeta(bytes.NewReader(b))
	if err != nil {
		return "", false
	}
	return fmt.Sprintf("%d/%d/%d/%d", m.TxID, m.Root, m.FreeList, m.End), true
}
