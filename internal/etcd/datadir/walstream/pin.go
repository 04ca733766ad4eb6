package walstream

import (
	"errors"
	"fmt"
	"os"
	"sync"
)

// Pin keeps a member's newest WAL file open. etcd goes on acknowledging writes after its data dir is
// deleted, and they can then be read only through a file that was opened before. The zero value is
// ready to use, also concurrently.
type Pin struct {
	mu     sync.Mutex
	file   *os.File
	pinned File
}

// Refresh pins the newest file in a WAL directory. It reports whether the WAL has been deleted instead.
func (p *Pin) Refresh(dir string) (deleted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	files, err := Files(dir)
	if err != nil {
		return p.file != nil && isMissing(p.pinned)
	}
	newest := files[len(files)-1]
	if p.file != nil && isMissing(p.pinned) && p.writtenAfter(newest) { // the older files are about to go too
		return true
	}
	if file, err := os.Open(newest.Path); err == nil {
		_ = p.file.Close() // read-only, or nil
		p.file, p.pinned = file, newest
	}
	return false
}

func (p *Pin) writtenAfter(other File) bool {
	own, ownErr := p.file.Stat()
	theirs, err := os.Stat(other.Path)
	return ownErr == nil && (err != nil || own.ModTime().After(theirs.ModTime()))
}

// Release closes the file.
func (p *Pin) Release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.file.Close() // read-only, or nil
	p.file = nil
}

// reopen returns a new descriptor for the pinned file if it has been deleted, and nil otherwise.
func (p *Pin) reopen() (*os.File, File) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.file == nil || !isMissing(p.pinned) {
		return nil, File{}
	}
	file, _ := os.Open(fmt.Sprint("/proc/self/fd/", p.file.Fd())) // the caller reports the missing WAL
	return file, p.pinned
}

func isMissing(f File) bool {
	_, err := os.Stat(f.Path)
	return errors.Is(err, os.ErrNotExist)
}
