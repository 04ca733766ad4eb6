package datadir

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/corpus"
)

// seeds returns the fixtures of bolt or wal whose names end in suffix. They are the db and the
// WAL, without trailing zeros, that etcd 3.4.23 and 3.6.16 left when killed after a dozen writes, a
// transaction, a lease and a compaction.
func seeds(f testing.TB, suffix string) [][]byte {
	f.Helper()
	return corpus.Read(f, "internal/*/testdata/*"+suffix+".gz")
}

// recoveredFromPanic reports whether message comes from a recovered panic in the db reader.
func recoveredFromPanic(message string) bool {
	return strings.Contains(message, "reading the db panicked")
}
