package local

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// imageVersion returns the etcd version in the image tag of a member's manifest, such as
// "registry.k8s.io/etcd:3.5.21-0". It returns "" if there is no manifest or no such tag.
func imageVersion(m cluster.Member) string {
	pod, err := staticpod.Load(m.Run.StaticPod)
	if err != nil {
		return ""
	}
	return cluster.ImageVersion(pod.Main().Image)
}
