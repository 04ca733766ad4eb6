// Package raftlog keeps etcd's raft log in a vault: committed entries, sealed, signed
// and chained. It knows nothing of what an entry means.
//
// A block is a signed header and the sealed entries that it describes. A segment is
// an object that holds blocks one behind the other, so that segments merge without the
// private key. A timeline is one history of a cluster: every restore begins a new one.
//
//	log/CLUSTER/TIMELINE/LEVEL/FIRST-LAST.EARLIEST-LATEST.RANDOM
//
// Names only say where to look. What counts is the signed header. Segments may overlap,
// and targets may cut them differently: an entry is the same wherever it lies.
package raftlog
