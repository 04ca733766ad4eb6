package hazard

import (
	"slices"

	"github.com/salvor-project/salvor/internal/kube"
)

// uidSigns is how much of a pod's uid is kept: enough to tell those of one
// node apart.
const uidSigns = 8

func (s *Scan) pod(p kube.Place, value []byte, o kube.Object) error {
	s.pods = append(s.pods, pod{p.Namespace, o.Labels})
	if len(s.inventory) == 0 {
		return nil
	}
	node, runs, err := kube.PodNode(value)
	if err != nil {
		return err
	}
	if runs && s.inventory[node] {
		if s.out.Pods == nil {
			s.out.Pods = map[string][]string{}
		}
		s.out.Pods[node] = append(s.out.Pods[node], o.UID[:min(len(o.UID), uidSigns)])
	}
	return nil
}

// turnOf gives the turn of a workload of the data plane: what routes first, then
// the pod network, names, ways in; 0 for everything else.
func turnOf(p kube.Place) int {
	return slices.Index(kube.Layers(), kube.LayerOf(p.Namespace, p.Name)) + 1
}
