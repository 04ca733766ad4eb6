package inventory

import (
	"sync/atomic"

	"github.com/salvor-project/salvor/internal/base/durable"
)

// kept is the inventory of one file. A recovery checks a snapshot, looks for the workers in it and plans
// its quarantine in separate requests to one process, which need not each read the whole file.
var kept atomic.Pointer[ofFile]

type ofFile struct {
	file durable.FileID
	in   *Inventory
}

// Keep stores the inventory of one version of a file, for [Kept]. The inventory must not be changed afterwards.
func (in *Inventory) Keep(file durable.FileID) { kept.Store(&ofFile{file, in}) }

// Kept returns the inventory that was kept last, if it belongs to the file at path and that file is unchanged.
func Kept(path string) (in *Inventory, ok bool) {
	k := kept.Load()
	if now, err := durable.Identify(path); k == nil || err != nil || now != k.file {
		return nil, false
	}
	return k.in, true
}

// Release frees the memory of the kept inventory.
func Release() { kept.Store(nil) }
