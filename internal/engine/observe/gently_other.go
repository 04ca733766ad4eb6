//go:build !linux

package observe

// makeWay does nothing where a thread has no priority of its own.
func makeWay() (done func()) { return func() {} }
