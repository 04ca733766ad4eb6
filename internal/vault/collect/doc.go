// Package collect is what one machine gives to a backup, seen from that machine: the files
// of its control plane, what its member's data says of it, and a snapshot as a stream. All of
// it only reads, but for folders of its own below the state folder.
package collect
