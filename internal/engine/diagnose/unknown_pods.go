package diagnose

import "github.com/salvor-project/salvor/internal/base/cluster"

// UnknownPod is a pod that runs on a host but is missing from a candidate's data.
type UnknownPod struct {
	// Host is the host whose container runtime runs the pod.
	Host string `json:"host"`
	cluster.RunningPod
}

// podsMissingFrom returns the running pods that are missing from data. It returns nil if the data's
// objects were not read, or if its pods may be encrypted.
func (v view) podsMissingFrom(data cluster.Hazards) []UnknownPod {
	if data.Objects == 0 || len(data.Pods) == 0 && len(data.Encrypted) > 0 {
		return nil
	}
	known := map[string]bool{}
	for _, uids := range data.Pods {
		for _, u := range uids {
			known[u] = true
		}
	}
	var out []UnknownPod
	for _, host := range v.facts.Hosts {
		if _, node := v.facts.Config.Node(host.Name); !node || !host.Reached.OK {
			continue // the data's pods were collected only for configured nodes
		}
		for _, p := range host.Node.Pods.Value {
			if !known[p.UID[:min(len(p.UID), 8)]] {
				out = append(out, UnknownPod{host.Name, p})
			}
		}
	}
	return out
}
