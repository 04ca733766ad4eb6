package local

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/docker"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/node"
)

// scanTail is how many bytes from the end of a log are scanned.
const scanTail = 1 << 20

// scanLogs scans the end of every relevant log: the journals of the members and services, and the log
// files of the static pods, including their previous runs.
func (h localHost) scanLogs(ctx context.Context, k cluster.Known[cluster.KubernetesFacts]) []cluster.LogFacts {
	if c := h.combined(); c != nil {
		return append(h.scanCombinedLogs(ctx, c), h.scanPodLogs()...)
	}
	var out []cluster.LogFacts
	for _, c := range h.members() {
		if c.Run.Systemd != "" && h.isLive() {
			out = append(out, scanJournal(ctx, "etcd", c.Name, c.Run.Systemd))
		}
		if c.Run.Docker != "" && h.isLive() {
			log, err := docker.Log(ctx, c.Run.Docker, node.JournalLines)
			out = append(out, withScanResult(cluster.LogFacts{Component: "etcd", Member: c.Name, Source: "docker:" + c.Run.Docker}, log, err))
		}
	}
	if k.OK && k.Value.Present {
		if h.isLive() {
			_, unit := h.runtimeSocket()
			out = append(out, scanJournal(ctx, "kubelet", "", "kubelet"), scanJournal(ctx, "containerd", "", unit))
		}
		out = append(out, h.scanPodLogs()...)
	}
	return out
}

// withScanResult returns f with the causes in a log, or with the error from reading it.
func withScanResult(f cluster.LogFacts, log []byte, err error) cluster.LogFacts {
	if err != nil {
		f.Signs = cluster.Unknown[[]cluster.LogMatch]("%v", err)
	} else {
		logscan.Scan(&f, log)
	}
	return f
}

// scanMemberLog scans the log of a member that runs as a plain process.
func scanMemberLog(m cluster.Member) cluster.LogFacts {
	b, err := node.Tail(m.Run.Process.Log, 0, scanTail)
	f := withScanResult(cluster.LogFacts{Component: "etcd", Member: m.Name, Source: m.Run.Process.Log}, b, err)
	logscan.Expire(&f, b, m.Run.Process.Command)
	return f
}

func timedOutLog(component, member, source string) cluster.LogFacts {
	return cluster.LogFacts{Component: component, Member: member, Source: source, Signs: probe.TimedOut[[]cluster.LogMatch]()}
}

func scanJournal(ctx context.Context, component, member, unit string) cluster.LogFacts {
	b, err := node.Journal(ctx, "--unit="+unit)
	return withScanResult(cluster.LogFacts{Component: component, Member: member, Source: "journal:" + unit}, b, err)
}

// kernelLines selects kernel messages from all boots. --dmesg would return only the current boot.
const kernelLines = "_TRANSPORT=kernel"

// scanKernelLog scans the kernel messages in the journal, or else in a log file.
func (h localHost) scanKernelLog(ctx context.Context) cluster.Known[[]cluster.LogMatch] {
	f := cluster.LogFacts{Component: "kernel"}
	if h.isLive() {
		if b, err := node.Journal(ctx, kernelLines); err == nil {
			return withScanResult(f, b, nil).Signs
		}
	}
	var last error
	hasNone := os.Geteuid() == 0 && ctx.Err() == nil // other users see an empty journal
	for _, path := range []string{"/var/log/kern.log", "/var/log/messages"} {
		b, err := node.Tail(h.underRoot(path), 0, scanTail)
		if err == nil {
			return withScanResult(f, b, nil).Signs
		}
		last, hasNone = err, hasNone && errors.Is(err, fs.ErrNotExist)
	}
	unknown := cluster.Unknown[[]cluster.LogMatch]("no kernel messages in the journal or in a log file: %v", last)
	if hasNone {
		return cluster.WithReason(cluster.ReasonUnavailable, unknown)
	}
	return unknown
}

// containerLogDirs returns the log directories of the containers in kube-system
// (k8s.io/kubernetes pkg/kubelet/kuberuntime: /var/log/pods/NAMESPACE_NAME_UID/CONTAINER/N.log).
func (h localHost) containerLogDirs() ([]string, error) {
	_, err := os.ReadDir(h.underRoot(podLogDir)) // glob would not report the error
	return h.glob(podLogDir + "/kube-system_*_*/*"), err
}

// scanPodLogs reads the last two logs of every static pod's container.
func (h localHost) scanPodLogs() (out []cluster.LogFacts) {
	dirs, err := h.containerLogDirs()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return []cluster.LogFacts{withScanResult(cluster.LogFacts{Component: "other", Source: podLogDir}, nil, err)}
	}
	for _, dir := range dirs {
		if component, ok := componentOf(filepath.Base(dir)); ok {
			out = append(out, h.scanContainerLogs(component, dir)...)
		}
	}
	h.clearReplacedPods(out)
	return out
}

// clearReplacedPods clears the errors of a Kubernetes component's earlier manifests. Each manifest has its own
// log directory. etcd's errors stay, because they are mostly about its data.
func (h localHost) clearReplacedPods(logs []cluster.LogFacts) {
	written := map[string]time.Time{}
	for _, l := range logs {
		if info, err := os.Stat(h.underRoot(l.Source)); err == nil && !l.Previous {
			written[filepath.Dir(l.Source)] = info.ModTime()
		}
	}
	for _, l := range logs {
		replaced := slices.ContainsFunc(logs, func(other cluster.LogFacts) bool {
			return other.Component == l.Component && written[filepath.Dir(other.Source)].After(written[filepath.Dir(l.Source)])
		})
		if replaced && strings.HasPrefix(l.Component, "kube-") {
			for i := range l.Signs.Value {
				l.Signs.Value[i].Cleared = true
			}
		}
	}
}

// componentOf returns the component that a container runs, or false if it is not part of the control plane.
func componentOf(container string) (string, bool) {
	switch container {
	case "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler":
		return container, true
	case "haproxy", "keepalived", "kube-vip", "nginx", "nginx-proxy":
		return "load-balancer", true
	}
	return "", false
}

// newestLogs returns the two newest logs in dir: those of the current and the previous run.
func (h localHost) newestLogs(dir string) ([]string, error) {
	entries, err := os.ReadDir(h.underRoot(dir))
	if err != nil {
		return nil, err
	}
	type log struct {
		path string
		at   time.Time
	}
	var all []log
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(h.underRoot(dir), e.Name())); err == nil && strings.HasSuffix(e.Name(), ".log") {
			all = append(all, log{filepath.Join(dir, e.Name()), info.ModTime()})
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].at.After(all[j].at) })
	var paths []string
	for _, l := range all[:min(2, len(all))] {
		paths = append(paths, l.path)
	}
	return paths, nil
}

// scanContainerLogs scans the newest logs in dir.
func (h localHost) scanContainerLogs(component, dir string) []cluster.LogFacts {
	paths, err := h.newestLogs(dir)
	if err != nil {
		return []cluster.LogFacts{{Component: component, Source: dir, Signs: cluster.Unknown[[]cluster.LogMatch]("%v", err)}}
	}
	var out []cluster.LogFacts
	for i, path := range paths {
		f := cluster.LogFacts{Component: component, Source: path, Previous: i > 0}
		for _, c := range h.members() {
			if component == "etcd" {
				f.Member = c.Name
			}
		}
		b, err := node.Tail(h.underRoot(path), 0, scanTail)
		out = append(out, withScanResult(f, cri.NormalizeLog(b), err))
	}
	return out
}
