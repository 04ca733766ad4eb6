//go:build unix && !linux

package local

import "syscall"

// readOnly returns false, because the statfs flags are not portable. A failed write will show it.
func readOnly(syscall.Statfs_t) bool { return false }

func refusesSync(string) bool { return false }
