package cluster

import "time"

// Run is the state of a control plane service or container according to systemd or the container
// runtime: how often it was restarted, and how it last exited.
type Run struct {
	// Component is the binary's name, such as "etcd", "kube-apiserver", "kubelet" or "haproxy".
	Component string `json:"component"`
	// Member is the configured member that it runs. It is empty for other components.
	Member string `json:"member,omitempty"`
	// Source is "systemd:UNIT" or "cri:POD".
	Source string `json:"source"`
	// State is systemd's ActiveState and SubState ("active/running",
	// "activating/auto-restart"), or "running" or "exited" of a container.
	State string `json:"state"`
	// Boot is systemd's UnitFileState ("enabled", "disabled", "static", …), which determines whether the
	// unit starts at boot. It is empty for a container.
	Boot string `json:"boot,omitempty"`
	// Restarts is the restart count. systemd counts since the last manual start, and the kubelet counts
	// over the lifetime of the pod.
	Restarts int `json:"restarts"`
	// Last is how the process last exited. It is unknown without an explanation if it has not exited.
	// systemd discards this information when the next run begins.
	Last Known[RunEnd] `json:"last,omitzero"`
}

// RunEnd describes how a process exited.
type RunEnd struct {
	// Exit is the exit code, or 128 plus the signal number if a signal ended the process. Go programs
	// exit with 1 on a fatal error and with 2 on a panic.
	Exit int `json:"exit"`
	// Signal is the signal that ended the process, or 0. A container runtime does not distinguish a
	// signal from an exit code above 128.
	Signal int `json:"signal,omitempty"`
	// Reason is systemd's Result ("exit-code", "signal", "oom-kill", "watchdog")
	// or the runtime's ("Error", "OOMKilled", "Completed").
	Reason string `json:"reason,omitempty"`
	// Started and Ended are by the host's clock. Seconds is how long the process ran; under systemd it
	// is not affected by clock changes.
	Started time.Time `json:"started,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`
	Seconds float64   `json:"seconds"`
}

// The values of RunEnd.Reason with which systemd and a container runtime report an OOM kill. Both
// mean that a process in the cgroup of the unit or container was killed.
const (
	ResultOOM = "oom-kill"
	ReasonOOM = "OOMKilled"
)

// OutOfMemory reports whether systemd or the container runtime recorded an OOM kill.
func (e RunEnd) OutOfMemory() bool { return e.Reason == ResultOOM || e.Reason == ReasonOOM }

// Killed reports whether the process was ended by SIGKILL from any sender.
func (e RunEnd) Killed() bool { return e.Signal == 9 || e.Signal == 0 && e.Exit == 137 }
