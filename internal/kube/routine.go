package kube

// IsRoutine reports whether key belongs to an object that Kubernetes rewrites continually and
// recreates if it is missing, so it never needs to be restored.
func IsRoutine(key string) bool {
	p, ok := Split(key)
	if !ok {
		return key == "compact_rev_key" // the API server's record of its last compaction
	}
	switch p.Resource {
	case "events", "leases", "masterleases", "peerserverleases", "ranges":
		return true
	}
	return false
}
