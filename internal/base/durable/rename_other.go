//go:build !linux

package durable

import (
	"os"
	"syscall"
)

// rename fails if to exists, unless it is an empty directory.
func rename(from, to string) error {
	if EmptyDir(to) {
		return syscall.Rename(from, to)
	}
	if _, err := os.Lstat(to); !os.IsNotExist(err) {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: syscall.EEXIST}
	}
	return os.Rename(from, to)
}
