// Package downgrade works out which files return a kubeadm control plane to the version of a backup. It
// covers the static pod manifests and the kubelet's configuration, and never a certificate or a key.
package downgrade

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/setup"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// kubeletConfig is the kubelet's configuration file, which `kubeadm upgrade` rewrites.
const kubeletConfig = "/var/lib/kubelet/config.yaml"

// Setup is the control plane as a backup has it.
type Setup struct {
	Taken time.Time `json:"taken"`
	// Version is that of Kubernetes. Etcd is the oldest etcd version, or empty if etcd is not a static pod.
	Version string `json:"version"`
	Etcd    string `json:"etcd,omitempty"`
	// MixedEtcd is true if the members had different patch releases, which may be on purpose.
	MixedEtcd bool `json:"mixedEtcd,omitempty"`
	// Images lists the images of all manifests.
	Images []string `json:"images"`
	// Files has the contents of each host's manifests and kubelet files, by host and path.
	Files map[string]map[string][]byte `json:"files"`
}

// SetupOf reads the setup from a backup's bundle. It fails unless all its components have one version.
func SetupOf(cfg cluster.Config, b bundle.Bundle, taken time.Time) (Setup, error) {
	s := Setup{Taken: taken, Files: map[string]map[string][]byte{}}
	var versions, etcds []string
	for _, h := range b.Hosts {
		files, manifests := map[string][]byte{}, cfg.Manifests(h.Name)
		for _, path := range append(slices.Collect(maps.Values(manifests)), kubeletConfig, distro.KubeadmFlags) {
			if data := contentOf(h, path); data != nil {
				files[path] = data
			}
		}
		for program, path := range manifests {
			switch image := staticpod.Image(files[path]); {
			case image == "":
			case program == etcd:
				s.Images, etcds = append(s.Images, image), append(etcds, cluster.ImageVersion(image))
			default:
				s.Images, versions = append(s.Images, image), append(versions, cluster.ImageVersion(image))
			}
		}
		s.Files[h.Name] = files
	}
	s.Images, versions, etcds = distinct(s.Images, strings.Compare), distinct(versions, cluster.CompareVersions), distinct(etcds, cluster.CompareVersions)
	switch {
	case len(versions) == 0:
		return s, i18n.Errorf("it has no manifests of the control plane")
	case versions[0] == "" || slices.Contains(etcds, ""):
		return s, i18n.Errorf("the tag of one of its images is not a version")
	case len(versions) > 1:
		return s, i18n.Errorf("it was taken during an upgrade (%s)", strings.Join(versions, ", "))
	case len(etcds) > 0 && cluster.Minor(etcds[0]) != cluster.Minor(etcds[len(etcds)-1]):
		return s, i18n.Errorf("it was taken during an upgrade (%s)", "etcd "+strings.Join(etcds, ", "))
	case len(etcds) > 0:
		s.Etcd, s.MixedEtcd = etcds[0], len(etcds) > 1
	}
	s.Version = versions[0]
	return s, nil
}

func distinct(all []string, compare func(a, b string) int) []string {
	return slices.Compact(slices.SortedFunc(slices.Values(all), compare))
}

// CheckWhole returns an error if the backup may be from during an upgrade, or lacks a manifest of the hosts.
func (s Setup) CheckWhole(cfg cluster.Config, hosts []string) error {
	if s.MixedEtcd {
		return i18n.Errorf("its members have different versions of etcd")
	}
	for _, host := range hosts {
		for _, path := range slices.Sorted(maps.Values(cfg.Manifests(host))) {
			if s.Files[host][path] == nil {
				return i18n.Errorf("it lacks %s of %s", path, host)
			}
		}
	}
	return nil
}

// For returns the setup without the files of other hosts.
func (s Setup) For(host string) Setup {
	s.Files = map[string]map[string][]byte{host: s.Files[host]}
	return s
}

// contentOf returns the content of a file in a bundle, following symbolic links, or nil.
func contentOf(h bundle.Host, path string) []byte {
	const maxLinks = 8
	for range maxLinks {
		i := slices.IndexFunc(h.Files, func(f bundle.File) bool { return f.Path == path })
		if i < 0 {
			break
		}
		if h.Files[i].Link == "" {
			return h.Files[i].Data
		}
		path = setup.Item{Name: path, Link: h.Files[i].Link}.Target()
	}
	return nil
}
