//go:build !linux

package action

// labelOf returns nil, because SELinux exists only on Linux.
func labelOf(string) []byte { return nil }

func setLabel(string, []byte) error { return nil }
