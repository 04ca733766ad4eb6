package observe

import (
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// lessUrgent is by how much reading files is less urgent than an ordinary process:
// a third of its CPU time where both want all, and nearly none of its delay.
const lessUrgent = 5

// lastInLine is the lowest priority of best effort (ioprio_set(2): class 2, level 7).
const lastInLine = 2<<13 | 7

// atOnce is how much of a CPU's time reading may take before it makes way. The look at
// a member that serves needs less, and on a machine without a free CPU it would come
// to no end behind everybody else.
const atOnce = 300 * time.Millisecond

// makeWay lets the machine's own work go first for what the calling goroutine does
// from now on: at the disks at once, at the CPUs when it has taken much. The goroutine
// must end with the work, after it has called done: its thread may have the lower
// priority for ever, and ends with it. On Linux a priority is a thread's own
// (setpriority(2)).
func makeWay() (done func()) {
	runtime.LockOSThread()
	thread := unix.Gettid()
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, 1, uintptr(thread), lastInLine) // IOPRIO_WHO_PROCESS
	var mu sync.Mutex
	ended := false
	later := func() (again bool) {
		mu.Lock()
		defer mu.Unlock()
		if ended || taken(thread) < atOnce {
			return !ended
		}
		if now, err := unix.Getpriority(unix.PRIO_PROCESS, thread); err == nil {
			_ = unix.Setpriority(unix.PRIO_PROCESS, thread, min(20-now+lessUrgent, 19)) // the system call gives 20 minus the priority
		}
		return false
	}
	go func() {
		for later() {
			time.Sleep(atOnce / 3)
		}
	}()
	return func() {
		mu.Lock()
		defer mu.Unlock()
		ended = true
	}
}

// taken is the time that a thread of this process has had of the CPUs: the clock of a
// thread is named by its number (CPUCLOCK_PERTHREAD_MASK in the kernel).
func taken(thread int) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^thread<<3|6), &t); err != nil {
		return 0
	}
	return time.Duration(t.Nano())
}
