package hazard

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// recordAPIServer records the version of a pod, if it is the mirror of a kube-apiserver.
func (s *Scan) recordAPIServer(p kube.ObjectKey, value []byte, o kube.Metadata) {
	if p.Namespace != "kube-system" || o.Labels["component"] != string(cluster.RoleAPIServer) {
		return
	}
	for _, image := range typed.Images(value) {
		minor := cluster.Minor(cluster.ImageVersion(image))
		isSidecar := !strings.Contains(image, "kube")
		if !isSidecar && minor != "" && !slices.Contains(s.out.APIServerVersions, minor) {
			s.out.APIServerVersions = append(s.out.APIServerVersions, minor)
			slices.SortFunc(s.out.APIServerVersions, cluster.CompareVersions)
		}
	}
}

// recordKubelet records the version of a Node, if it is the newest so far.
func (s *Scan) recordKubelet(value []byte) {
	n, _ := typed.StoredNode(value) // the version stays unknown
	if minor := cluster.Minor(n.Kubelet); cluster.CompareVersions(minor, s.out.KubeletVersion) > 0 {
		s.out.KubeletVersion = minor
	}
}
