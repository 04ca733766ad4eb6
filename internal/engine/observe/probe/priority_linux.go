package probe

import (
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// niceIncrement is added to the nice value of a thread that reads files. When the CPU is contended,
// the thread gets a third of an ordinary process's share, and adds almost no latency to it.
const niceIncrement = 5

// lowestIOPriority is the lowest best-effort I/O priority (ioprio_set(2): class 2, level 7).
const lowestIOPriority = 2<<13 | 7

// cpuAllowance is how much CPU time a read may use before its CPU priority is lowered. Inspecting a
// serving member takes less than that. At a low priority, it might never finish on a saturated host.
const cpuAllowance = 300 * time.Millisecond

// lowerPriority makes the calling goroutine yield to the host's own work. It lowers the I/O priority
// immediately, and the CPU priority after cpuAllowance. The goroutine must call done and then exit:
// on Linux, priorities are per thread (setpriority(2)), and the thread keeps its low priority until
// it is terminated along with the goroutine.
func lowerPriority() (done func()) {
	runtime.LockOSThread()
	thread := unix.Gettid()
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, 1, uintptr(thread), lowestIOPriority) // IOPRIO_WHO_PROCESS
	var mu sync.Mutex
	ended := false
	lowerIfDue := func() (keepWatching bool) {
		mu.Lock()
		defer mu.Unlock()
		if ended || threadCPUTime(thread) < cpuAllowance {
			return !ended
		}
		if now, err := unix.Getpriority(unix.PRIO_PROCESS, thread); err == nil {
			_ = unix.Setpriority(unix.PRIO_PROCESS, thread, min(20-now+niceIncrement, 19)) // the system call returns 20 minus the nice value
		}
		return false
	}
	go func() {
		for lowerIfDue() {
			time.Sleep(cpuAllowance / 3)
		}
	}()
	return func() {
		mu.Lock()
		defer mu.Unlock()
		ended = true
	}
}

// threadCPUTime returns the CPU time that a thread of this process has used. The clock ID is derived
// from the thread ID (CPUCLOCK_PERTHREAD_MASK in the kernel).
func threadCPUTime(thread int) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^thread<<3|6), &t); err != nil {
		return 0
	}
	return time.Duration(t.Nano())
}
