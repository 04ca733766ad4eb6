//go:build !linux

package selinux

// Label returns nil, because SELinux exists only on Linux.
func Label(string) []byte { return nil }

// SetLabel does nothing.
func SetLabel(string, []byte) error { return nil }
