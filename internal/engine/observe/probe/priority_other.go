//go:build !linux

package probe

// lowerPriority does nothing on systems without per-thread priorities.
func lowerPriority() (done func()) { return func() {} }
