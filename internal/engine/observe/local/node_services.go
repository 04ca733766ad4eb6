package local

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/docker"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// kubelet returns the state of the kubelet: its unit, its process, and whether its health port
// accepts connections.
func (h localHost) kubelet(ctx context.Context) cluster.Known[cluster.ServiceFacts] {
	if !h.expectsKubelet() {
		return cluster.Known[cluster.ServiceFacts]{}
	}
	unit := "kubelet"
	if n, ok := h.cfg.Node(h.host); ok {
		unit = strings.TrimSuffix(n.Unit(), ".service")
	}
	s := h.service(ctx, unit, "kubelet")
	s.Endpoint = "127.0.0.1:10248"
	s.Answers = h.acceptsConnections(ctx, "tcp", s.Endpoint)
	return cluster.Is(s)
}

func (h localHost) runtime(ctx context.Context) cluster.Known[cluster.ServiceFacts] {
	if !h.expectsKubelet() {
		return cluster.Known[cluster.ServiceFacts]{}
	}
	socket, unit := h.runtimeSocket()
	s := h.service(ctx, unit, processOf(runtimeUnitOf(socket)))
	if node.IsDockershim(socket) { // that is part of the kubelet
		s.Endpoint = cmp.Or(strings.TrimPrefix(h.kubeletSettings().Flags["docker-endpoint"], "unix://"), docker.Socket)
		s.Answers = s.Process
		if s.Process.Value { // otherwise a connection would make systemd start Docker
			s.Answers = h.acceptsConnections(ctx, "unix", h.underRoot(s.Endpoint))
		}
		return cluster.Is(s)
	}
	s.Endpoint = socket
	s.Answers = h.acceptsConnections(ctx, "unix", h.underRoot(socket))
	if s.Answers.OK && s.Answers.Value {
		s.Answers = h.servesCRI(ctx, h.underRoot(socket))
	}
	return cluster.Is(s)
}

// expectsKubelet reports whether the host should run a kubelet and a container runtime. /etc/kubernetes
// does not show that, because installers also keep the certificates of an etcd host there.
func (h localHost) expectsKubelet() bool {
	if n, ok := h.cfg.Node(h.host); ok {
		return n.HasKubelet()
	}
	manifests, _ := os.ReadDir(h.underRoot(h.staticPodPath()))
	state, err := os.ReadDir(h.underRoot(h.layout().KubeletDir))
	return len(manifests)+len(state) > 0 || os.IsPermission(err) || h.kubeletSettings().Found || h.combined() != nil
}

// servesCRI reports whether a runtime answers the CRI version request. A runtime with a damaged
// database or a disabled CRI plugin does not, although its unit is active and it accepts connections.
func (h localHost) servesCRI(ctx context.Context, socket string) cluster.Known[bool] {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	c, err := cri.Dial(ctx, socket)
	if errors.Is(err, cri.ErrNoCRI) && !h.needsCRI() {
		return probe.WithWhy(cluster.Is(true), i18n.ErrorText(err)) // this containerd only serves Docker
	}
	if err != nil {
		return failedAnswer(ctx, err)
	}
	_ = c.Close()
	return cluster.Is(true)
}

// runtimeSocket returns the runtime socket that the kubelet is configured to use, or containerd's
// default, and the unit that serves it.
func (h localHost) runtimeSocket() (socket, unit string) {
	socket = cluster.DefaultCRI
	if n, ok := h.cfg.Node(h.host); ok && n.CRI != "" {
		if c := h.combined(); c != nil && c.RuntimeLog != "" {
			return n.Socket(), strings.TrimSuffix(c.Unit, ".service")
		}
		return n.Socket(), runtimeUnitOf(n.Socket())
	}
	if s, ok := strings.CutPrefix(h.kubeletSettings().Runtime, "unix://"); ok {
		socket = s
	}
	return socket, runtimeUnitOf(socket)
}

// runtimeUnitOf returns the systemd unit that listens on a runtime's socket.
func runtimeUnitOf(socket string) string {
	switch {
	case strings.Contains(socket, "crio"):
		return "crio"
	case strings.Contains(socket, "cri-docker"):
		return "cri-docker" // the name of cri-dockerd's unit (packaging/systemd)
	case strings.Contains(socket, "docker"):
		return "docker"
	}
	return "containerd"
}

// processOf returns the name of the process that a runtime's unit starts.
func processOf(unit string) string {
	switch unit {
	case "docker", "cri-docker":
		return unit + "d"
	}
	return unit
}

func (h localHost) acceptsConnections(ctx context.Context, network, address string) cluster.Known[bool] {
	if !h.isLive() {
		return cluster.Unknown[bool]("%v", errOffline)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	switch {
	case err == nil:
		_ = conn.Close()
		return cluster.Is(true)
	case errors.Is(err, fs.ErrPermission):
		return cluster.Unknown[bool]("%v", err)
	case errors.Is(err, fs.ErrNotExist) && h.container:
		return cluster.WithReason(cluster.ReasonUnavailable, cluster.Unknown[bool]("%v", errContainer))
	}
	return failedAnswer(ctx, err)
}

// failedAnswer returns the result of a failed request. If time ran out, the service may only be slow.
func failedAnswer(ctx context.Context, err error) cluster.Known[bool] {
	if ctx.Err() != nil || cluster.ReasonOf(err) == cluster.ReasonSilent {
		return cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[bool]("%v", err))
	}
	return probe.WithWhy(cluster.Is(false), i18n.ErrorText(err))
}

// service returns the state of a systemd unit, and whether a process with the given name is running.
func (h localHost) service(ctx context.Context, unit, process string) cluster.ServiceFacts {
	s := cluster.ServiceFacts{Unit: unit}
	if running, err := h.runningProcesses(); err != nil {
		s.Process = cluster.Unknown[bool]("%v", err)
	} else {
		_, is := running[process]
		s.Process = cluster.Is(is)
	}
	if !h.isLive() {
		return s
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	// Without systemd, only the process state is reported.
	if u, err := node.ShowUnit(ctx, unit); err == nil {
		s.Load, s.Active, s.Sub = u.Load, u.Active, u.Sub
	}
	return s
}

// isControlPlaneProcess reports whether name is a process that a control plane depends on.
func isControlPlaneProcess(name string) bool {
	switch name {
	case "kubelet", "containerd", "crio", "dockerd", "cri-dockerd", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
		"haproxy", "keepalived", "kube-vip", "kube-controller", "nginx":
		return true
	}
	return false
}

// readProcesses finds the control plane's processes in /proc.
func (h localHost) readProcesses() (map[string]cluster.ProcessInfo, error) {
	if !h.isLive() {
		return nil, errOffline
	}
	if h.container {
		return nil, errContainer
	}
	table, err := proc.List(proc.Root)
	if err != nil {
		return nil, err
	}
	out := map[string]cluster.ProcessInfo{}
	for _, p := range table {
		if node.IsKubeadmUpgrade(p.Command) {
			out[cluster.KubeadmUpgrade] = cluster.ProcessInfo{PID: p.PID, Since: p.Started.UTC()}
		}
		if _, seen := out[p.Name()]; !isControlPlaneProcess(p.Name()) || seen {
			continue
		}
		info := cluster.ProcessInfo{PID: p.PID}
		if cluster.IsComponent(p.Name()) {
			info.Command = redact.Args(p.Command)
		}
		if dir, err := os.Stat(p.Path("")); err == nil {
			info.Since = dir.ModTime().UTC()
		}
		out[p.Name()] = info
	}
	h.addCombinedProcess(out)
	return out, nil
}

// restartCounts returns the highest log file number of each static pod's container. The kubelet names the
// log files after the restart count.
func (h localHost) restartCounts() (map[string]string, error) {
	dirs, err := h.containerLogDirs()
	out := map[string]string{}
	for _, dir := range dirs {
		if n, ok := newestLog(h.underRoot(dir)); ok && isControlPlaneProcess(filepath.Base(dir)) {
			out[filepath.Base(dir)] = strconv.Itoa(n)
		}
	}
	return out, err
}

// newestLog returns the highest N among the files N.log in a container's log directory.
func newestLog(dir string) (int, bool) {
	files, _ := os.ReadDir(dir) // an unreadable directory has no logs
	best, found := 0, false
	for _, f := range files {
		if n, err := strconv.Atoi(strings.TrimSuffix(f.Name(), ".log")); err == nil && strings.HasSuffix(f.Name(), ".log") {
			best, found = max(best, n), true
		}
	}
	return best, found
}

// servedByComponents returns the certificates that the host's components present on their ports. It
// skips ports that do not respond. Other facts show whether each component is running.
func (h localHost) servedByComponents(ctx context.Context) []cluster.KubeCertificate {
	if !h.isLive() {
		return nil
	}
	ports := []struct{ role, url string }{{"kubelet", "https://127.0.0.1:10250"}, {"kube-controller-manager", "https://127.0.0.1:10257"}, {"kube-scheduler", "https://127.0.0.1:10259"}}
	found := make([]cluster.Known[cluster.Certificate], len(ports))
	var wg sync.WaitGroup
	for i, p := range ports {
		wg.Go(func() {
			found[i] = probe.Value(ctx, func() (cluster.Certificate, error) { return pki.Served(ctx, p.url, p.role) })
		})
	}
	wg.Wait()
	var out []cluster.KubeCertificate
	for i, p := range ports {
		if found[i].OK {
			out = append(out, cluster.KubeCertificate{Role: p.role, Path: found[i].Value.Source, Certificate: found[i]})
		}
	}
	return out
}

// needsCRI reports whether the host has a kubelet that uses the CRI, rather than the dockershim of
// versions before 1.24.
func (h localHost) needsCRI() bool {
	k := h.kubeletSettings()
	return k.Found && !node.IsDockershim(k.Runtime)
}
