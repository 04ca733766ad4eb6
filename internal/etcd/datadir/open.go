package datadir

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// ErrConcurrentWrite means that etcd wrote to a db while it was being read without a lock.
var ErrConcurrentWrite = i18n.Errorf("etcd wrote to the db while it was being read: stop etcd, or save a snapshot and inspect that instead")

// watchEvery is the number of leaves, about 4 MiB, between checks for a commit during an unlocked
// read.
const watchEvery = 1024

// watching wraps visit so that an unlocked walk stops with ErrConcurrentWrite soon after a commit.
func watching(p *bolt.File, visit bolt.Visitor) bolt.Visitor {
	if p.Locked() {
		return visit
	}
	leaves, leaf := 0, uint64(0)
	return func(at bolt.Location, key, value []byte) error {
		if at.Page != leaf {
			leaf = at.Page
			if leaves++; leaves%watchEvery == 0 && !p.Unchanged() {
				return ErrConcurrentWrite
			}
		}
		return visit(at, key, value)
	}
}
