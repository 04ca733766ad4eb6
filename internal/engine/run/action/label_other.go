//go:build !linux

package action

// labelOf: contexts are SELinux', which is Linux'.
func labelOf(string) []byte { return nil }

func setLabel(string, []byte) error { return nil }
