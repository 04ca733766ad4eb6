package looktime

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// ticks is the number of clock ticks per second (sysconf(_SC_CLK_TCK)). It is 100 on all current
// Linux platforms.
const ticks = 100

// cost measures the CPU time and memory that a diagnosis uses on the hosts. Unlike wall time, CPU
// time does not depend on other load.
type cost struct {
	// places are the directories that contain the hosts' salvor binaries.
	places []string
	before time.Duration
	stop   chan struct{}
	most   chan int64
}

// startMeasuring starts a measurement.
func startMeasuring(places []string) *cost {
	c := &cost{places: places, before: childCPUTime(), stop: make(chan struct{}), most: make(chan int64, 1)}
	go c.watch()
	return c
}

// end returns the total CPU time of all hosts, and the peak anonymous memory of a single process.
func (c *cost) end() (spent time.Duration, anonymous int64) {
	close(c.stop)
	return childCPUTime() - c.before, <-c.most
}

// watch samples the memory of the salvor processes every 20 ms.
func (c *cost) watch() {
	most := int64(0)
	for {
		select {
		case <-c.stop:
			c.most <- most
			return
		case <-time.After(20 * time.Millisecond):
			for _, pid := range processes() {
				if exe, err := os.Readlink("/proc/" + pid + "/exe"); err == nil && c.isSalvor(exe) {
					most = max(most, anonymousOf(pid))
				}
			}
		}
	}
}

func (c *cost) isSalvor(exe string) bool {
	for _, dir := range c.places {
		if strings.HasPrefix(exe, dir+string(filepath.Separator)) {
			return true
		}
	}
	return false
}

func anonymousOf(pid string) int64 {
	b, err := os.ReadFile("/proc/" + pid + "/status")
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(b), "RssAnon:")
	var kb int64
	_, _ = fmt.Sscan(rest, &kb)
	return kb << 10
}

// childCPUTime returns the CPU time of the exited children of the sshd processes, which are this
// process's children. It first waits up to five seconds for running ones to exit.
func childCPUTime() time.Duration {
	for end := time.Now().Add(5 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		sum, left := int64(0), false
		mine := map[string]bool{}
		for _, pid := range processes() {
			if f := statOf(pid); len(f) > 14 && f[1] == strconv.Itoa(os.Getpid()) {
				mine[pid] = true
				for _, n := range f[13:15] { // cutime, cstime
					v, _ := strconv.ParseInt(n, 10, 64)
					sum += v
				}
			}
		}
		for _, pid := range processes() {
			f := statOf(pid)
			left = left || len(f) > 1 && mine[f[1]]
		}
		if !left || time.Now().After(end) {
			return time.Duration(sum) * time.Second / ticks
		}
	}
}

func processes() []string {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil
	}
	var pids []string
	for _, e := range entries {
		if _, err := strconv.Atoi(e.Name()); err == nil {
			pids = append(pids, e.Name())
		}
	}
	return pids
}

// statOf returns the fields of /proc/PID/stat that follow the command name: state, ppid, and so on.
// See proc_pid_stat(5).
func statOf(pid string) []string {
	b, err := os.ReadFile("/proc/" + pid + "/stat")
	if err != nil {
		return nil
	}
	return strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:]))
}
