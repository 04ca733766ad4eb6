// Package datadir inspects, salvages and restores etcd's files: the db (bbolt), the write-ahead log
// (WAL), snapshots and whole data dirs. It does not need a running etcd.
//
// The functions that only read, such as [Inspect], [InspectSnapshot], [ContentOf] and
// [ChangesSince], use pread and a bounds-checked bbolt parser instead of mmap. A damaged or
// truncated db is therefore reported as damage rather than causing a SIGBUS. The db of a running etcd
// is read without taking its lock, and the result is used only if etcd committed nothing meanwhile.
//
// The functions that write never modify their source. [Restore] and [BuildMember] write bbolt pages
// directly. So does [Salvage] for the common kinds of WAL entries; from the first other entry on, it
// uses etcd's own applier. Tests compare the results with etcd's code and with real servers of every
// supported minor version. [RecoverPages] extracts what it can from a db whose B+tree is broken.
//
// The file formats are in internal/bolt, internal/wal and internal/wire, and the bounded-memory data
// structures in internal/spill. Package walstream follows the WAL of a running member.
//
// An "image" is a snapshot file that a data dir is built from. A "trailer" is the SHA-256 checksum
// at the end of a snapshot file. A "record" is one revision of one key in the db's key bucket, and
// it is "live" if it is the key's latest record and not a tombstone.
package datadir
