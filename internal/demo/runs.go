package demo

import (
	"os"
	"slices"
	"syscall"

	"github.com/salvor-project/salvor/internal/host/proc"
)

// KillRuns kills the commands that the demo's console started, with their descendants. They are meant to
// outlive a console, but here their cluster is about to be removed.
func KillRuns(configPath string) {
	all, _ := proc.List("/proc") // without it, the runs fail on their own
	children := map[int][]proc.Process{}
	for _, p := range all {
		children[p.Parent] = append(children[p.Parent], p)
	}
	var kill func(proc.Process)
	kill = func(p proc.Process) {
		_ = syscall.Kill(p.PID, syscall.SIGKILL) // it may have exited
		for _, child := range children[p.PID] {
			kill(child)
		}
	}
	for _, p := range children[os.Getpid()] {
		if slices.Contains(p.Command, configPath) {
			kill(p)
		}
	}
}
