package platform

import (
	"errors"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// InNetworkNamespace calls f on a thread that is in the network namespace at path. The sockets that f opens stay there.
func InNetworkNamespace(path string, f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		returned, err := visit(path, f)
		if returned { // otherwise the thread ends with this goroutine
			runtime.UnlockOSThread()
		}
		done <- err
	}()
	return <-done
}

// visit reports whether the thread is in its own namespace afterwards.
func visit(path string, f func() error) (returned bool, err error) {
	own, ownErr := os.Open("/proc/thread-self/ns/net")
	other, otherErr := os.Open(path)
	defer own.Close()
	defer other.Close()
	if err := errors.Join(ownErr, otherErr); err != nil {
		return true, err
	}
	if err := unix.Setns(int(other.Fd()), unix.CLONE_NEWNET); err != nil {
		return true, err
	}
	err = f()
	return unix.Setns(int(own.Fd()), unix.CLONE_NEWNET) == nil, err
}
