package cluster

// PressureFacts describes resource contention on a host. Each part can be unknown independently,
// because the kernel may not support it or may have it disabled.
type PressureFacts struct {
	CPU    Known[Pressure] `json:"cpu"`
	IO     Known[Pressure] `json:"io"`
	Memory Known[Pressure] `json:"memory"`
	// Steal is the percentage of CPU time that the hypervisor gave to other guests during the
	// observation.
	Steal Known[float64] `json:"steal"`
	// Throttled is the percentage of scheduling periods in which etcd's cgroup was throttled by its CPU
	// quota, since the cgroup was created. It is 0 without a quota, and not OK if etcd is not running.
	Throttled Known[float64] `json:"throttled,omitzero"`
}

// Pressure is the kernel's pressure stall information: the percentage of the last minute in which
// some tasks, or all tasks at once, were stalled (Linux, Documentation/accounting/psi.rst).
type Pressure struct {
	Some float64 `json:"some"`
	Full float64 `json:"full"`
}
