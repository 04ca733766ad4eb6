package diagnose

import "github.com/salvor-project/salvor/internal/base/cluster"

// Witness is a pod that runs on a machine and that a candidate's data does not have.
type Witness struct {
	// Host is the machine whose container runtime runs it.
	Host string `json:"host"`
	cluster.RunningPod
}

// witnesses are the pods that run on the machines and are missing in some data; none
// where its objects were not read, or its pods may be among the encrypted ones.
func (v view) witnesses(data cluster.Hazards) []Witness {
	if data.Objects == 0 || len(data.Pods) == 0 && len(data.Encrypted) > 0 {
		return nil
	}
	known := map[string]bool{}
	for _, uids := range data.Pods {
		for _, u := range uids {
			known[u] = true
		}
	}
	var out []Witness
	for _, host := range v.facts.Hosts {
		if _, node := v.facts.Config.Node(host.Name); !node || !host.Reached.OK {
			continue // then the data's pods of it were not kept
		}
		for _, p := range host.Node.Pods.Value {
			if !known[p.UID[:min(len(p.UID), 8)]] {
				out = append(out, Witness{host.Name, p})
			}
		}
	}
	return out
}
