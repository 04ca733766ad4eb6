package upgrade

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Process is a `kubeadm upgrade` that is running.
type Process struct {
	Host string `json:"host"`
	PID  int    `json:"pid"`
}

// Running returns the first upgrade that is running.
func Running(f cluster.Facts) (Process, bool) {
	for _, h := range f.Hosts {
		if p, runs := h.Node.Kubernetes.Value.Running.Value[cluster.KubeadmUpgrade]; runs {
			return Process{h.Name, p.PID}, true
		}
	}
	return Process{}, false
}

// WaitCommand returns the shell command that returns once the process has ended.
func (p Process) WaitCommand() string { return fmt.Sprintf("tail --pid=%d -f /dev/null", p.PID) }

// Recent returns the last host on which kubeadm has replaced a manifest within a day, or "".
func Recent(f cluster.Facts) (host string) {
	last := f.At.Add(-24 * time.Hour)
	for _, h := range f.Hosts {
		if h.Node.Upgraded.After(last) {
			host, last = h.Name, h.Node.Upgraded
		}
	}
	return host
}

// HalfDone reports whether the control plane has several versions. Kubelets may stay behind for years, and
// so may a patch release of etcd.
func HalfDone(f cluster.Facts) bool {
	all := Observed(f)
	return len(all.ControlPlane()) > 1 || len(Minors(all.Of(Etcd))) > 1 || len(all.Of(Etcd)) > 1 && Recent(f) != ""
}

// Continuation returns the kubeadm command that goes on with an upgrade that did not end well, and its host. Both are
// empty if the control plane does not run as static pods.
func Continuation(f cluster.Facts) (host, command string) {
	all := Observed(f)
	if !HalfDone(f) && Recent(f) == "" || !f.Config.HasStaticControlPlane() {
		return "", ""
	}
	target, etcd := Newest(all.ControlPlane()), Newest(all.Of(Etcd))
	if len(all.ControlPlane()) < 2 { // perhaps only etcd has changed, so only the new kubeadm knows the version
		ahead := all.where(func(n Node) bool { return n.Versions[Etcd] == etcd })
		return cmp.Or(append([]string{Recent(f)}, ahead...)...), `kubeadm upgrade apply "$(kubeadm version -o short)"`
	}
	begun := all.where(func(n Node) bool { return slices.Contains(Nodes{n}.ControlPlane(), target) })
	behind := all.where(func(n Node) bool {
		return slices.ContainsFunc(Nodes{n}.ControlPlane(), func(v string) bool { return v != target })
	})
	// `kubeadm upgrade node` installs the version in kubeadm-config, which `apply` sets once its own node is done.
	applied := slices.ContainsFunc(begun, func(name string) bool { return !slices.Contains(behind, name) })
	for _, h := range f.Hosts {
		if v := h.Node.Objects.Value.KubeadmVersion; v != "" {
			applied = v == target
		}
	}
	if !applied {
		return begun[0], "kubeadm upgrade apply v" + target
	}
	if i := slices.IndexFunc(behind, func(name string) bool { return slices.Contains(begun, name) }); i >= 0 {
		return behind[i], "kubeadm upgrade node"
	}
	return behind[0], "kubeadm upgrade node"
}
