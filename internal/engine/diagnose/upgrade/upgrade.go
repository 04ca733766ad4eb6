// Package upgrade lists which programs on which nodes have which version. It finds an upgrade that is
// half done, and skew that Kubernetes does not support.
package upgrade

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The names of the programs that are not a cluster.Role.
const (
	Etcd    = "etcd"
	Kubelet = "kubelet"
)

const (
	apiServer         = string(cluster.RoleAPIServer)
	controllerManager = string(cluster.RoleControllerManager)
	scheduler         = string(cluster.RoleScheduler)
)

// Node has the versions with which a node's programs would start.
type Node struct {
	// Name is the node's host or, for a worker that was not observed, its Node.
	Name string `json:"name"`
	// Versions maps etcd, kube-apiserver, kube-controller-manager, kube-scheduler and kubelet to their versions.
	// It omits those that are unknown, and etcd unless it is a static pod.
	Versions map[string]string `json:"versions"`
}

// Nodes is a cluster's nodes, those in the configuration first.
type Nodes []Node

// Observed returns the versions in the facts.
func Observed(f cluster.Facts) (all Nodes) {
	reported := map[string]string{}
	for _, h := range f.Hosts {
		for _, n := range h.Node.Objects.Value.Nodes.Value {
			reported[n.Name] = n.Kubelet
		}
	}
	for _, n := range f.Config.Kubernetes.Nodes {
		versions := versionsOn(f, n)
		versions[Kubelet] = cmp.Or(versions[Kubelet], reported[n.NodeName()])
		delete(reported, n.NodeName())
		all = all.with(n.Host, versions)
	}
	for _, name := range slices.Sorted(maps.Keys(reported)) {
		all = all.with(name, map[string]string{Kubelet: reported[name]})
	}
	return all
}

func (all Nodes) with(name string, versions map[string]string) Nodes {
	if maps.DeleteFunc(versions, func(_, v string) bool { return v == "" }); len(versions) == 0 {
		return all
	}
	return append(all, Node{name, versions})
}

// versionsOn returns the versions of a node's units and manifests.
func versionsOn(f cluster.Facts, n cluster.Node) map[string]string {
	h, _ := f.Host(n.Host)
	k, versions := h.Node.Kubernetes.Value, map[string]string{}
	maps.Copy(versions, h.Node.Versions)
	if combined, ok := versions[string(n.Distribution)]; ok {
		versions = map[string]string{Kubelet: combined}
		if n.API != "" {
			versions[apiServer] = combined
		}
	}
	for program, path := range f.Config.Manifests(n.Host) {
		for _, m := range slices.Concat(k.DisabledManifests.Value, k.Manifests.Value) {
			if filepath.Base(m.Path) == filepath.Base(path) {
				versions[program] = cluster.ImageVersion(m.Pod.Value.Image)
			}
		}
	}
	return versions
}

// Of returns the distinct versions of the programs, oldest first.
func (all Nodes) Of(programs ...string) (versions []string) {
	for _, n := range all {
		for _, p := range programs {
			if v, known := n.Versions[p]; known {
				versions = append(versions, v)
			}
		}
	}
	slices.SortFunc(versions, cluster.CompareVersions)
	return slices.Compact(versions)
}

// ControlPlane returns the distinct versions of the API servers, controller managers and schedulers, oldest first.
func (all Nodes) ControlPlane() []string { return all.Of(apiServer, controllerManager, scheduler) }

// KubeletsNewerThan returns the nodes whose kubelet has a later minor version.
func (all Nodes) KubeletsNewerThan(version string) []string {
	return all.where(func(n Node) bool { return minor(n.Versions[Kubelet]) > minor(version) })
}

func (all Nodes) where(matches func(Node) bool) (names []string) {
	for _, n := range all {
		if matches(n) {
			names = append(names, n.Name)
		}
	}
	return names
}

// minor returns the minor number of a version of Kubernetes, or 0 if it is unknown.
func minor(version string) (n int) {
	_, _ = fmt.Sscanf(version, "1.%d", &n)
	return n
}

// Minors returns the distinct minor versions of sorted versions.
func Minors(versions []string) (minors []string) {
	for _, v := range versions {
		minors = append(minors, cluster.Minor(v))
	}
	return slices.Compact(minors)
}

// Newest returns the last of sorted versions, or "".
func Newest(versions []string) string {
	if len(versions) == 0 {
		return ""
	}
	return versions[len(versions)-1]
}

// Text lists a node's versions.
func (n Node) Text() i18n.Text {
	var parts []string
	for _, p := range Programs() {
		if v, known := n.Versions[p]; known {
			parts = append(parts, p+" "+v)
		}
	}
	return i18n.Textf("%s: %s", n.Name, strings.Join(parts, ", "))
}

// Programs returns the programs in the order in which they are upgraded.
func Programs() []string { return []string{Etcd, apiServer, controllerManager, scheduler, Kubelet} }
