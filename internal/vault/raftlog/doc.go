// Package raftlog stores etcd's committed raft entries in a vault, encrypted, signed and chained by
// digest. This is the shipped log. The package does not interpret the entries.
//
// A block is a signed header followed by the encrypted entries that it describes. A segment is an
// object with a sequence of blocks, so segments can be merged without the private key. A timeline
// is one history of a cluster; every restore starts a new one. Segments are named:
//
//	log/CLUSTER/TIMELINE/LEVEL/FIRST-LAST.EARLIEST-LATEST.RANDOM
//
// Names are only used to find segments; the signed header is authoritative. Segments may overlap,
// and their boundaries may differ between targets, but an entry is the same in all of them.
package raftlog
