package local

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/logscan"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/cri"
)

// scanTail is how many bytes from the end of a log are scanned.
const scanTail = 1 << 20

// logs scans the end of every relevant log: the journals of the members and services, and the log
// files of the static pods, including their previous runs.
func (m localHost) logs(ctx context.Context, k cluster.Known[cluster.KubernetesFacts]) []cluster.LogFacts {
	var out []cluster.LogFacts
	for _, c := range m.cfg.Members {
		if c.Host == m.host && c.Run.Systemd != "" && m.isLive() {
			out = append(out, journal(ctx, "etcd", c.Name, c.Run.Systemd))
		}
	}
	if k.OK && k.Value.Present {
		if m.isLive() {
			_, unit := m.runtimeSocket()
			out = append(out, journal(ctx, "kubelet", "", "kubelet"), journal(ctx, "containerd", "", unit))
		}
		out = append(out, m.podLogs()...)
	}
	return out
}

// memberLog scans the log of a member that runs as a plain process.
func memberLog(m cluster.Member) cluster.LogFacts {
	f := cluster.LogFacts{Component: "etcd", Member: m.Name, Source: m.Run.Process.Log}
	b, err := tailBytes(f.Source, scanTail)
	if err != nil {
		f.Signs = cluster.Unknown[[]cluster.LogMatch]("%v", err)
		return f
	}
	logscan.Scan(&f, b)
	return f
}

// timedOutLog returns the facts for a log that could not be read in time.
func timedOutLog(component, member, source string) cluster.LogFacts {
	return cluster.LogFacts{Component: component, Member: member, Source: source, Signs: probe.TimedOut[[]cluster.LogMatch]()}
}

func tailBytes(path string, n int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > n {
		if _, err := f.Seek(-n, io.SeekEnd); err != nil {
			return nil, err
		}
	}
	return io.ReadAll(io.LimitReader(f, n))
}

// journal scans the end of a unit's journal.
func journal(ctx context.Context, component, member, unit string) cluster.LogFacts {
	f := cluster.LogFacts{Component: component, Member: member, Source: "journal:" + unit}
	b, err := journalctl(ctx, "--unit="+unit)
	if err != nil {
		f.Signs = cluster.Unknown[[]cluster.LogMatch]("%v", err)
		return f
	}
	logscan.Scan(&f, b)
	return f
}

// journalTail limits how many bytes of a journal are kept, because its lines can be long.
const journalTail = 4 << 20

// journalctl returns the last lines of the journal regardless of their age, because an incident may
// be investigated hours later. It runs no shell. An empty journal is an error, since it proves nothing.
func journalctl(ctx context.Context, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	all := append([]string{"--no-pager", "--quiet", "--output=short-iso", "--lines=4000"}, args...)
	cmd := exec.CommandContext(ctx, "journalctl", all...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		if said := strings.TrimSpace(errs.String()); said != "" {
			return nil, i18n.Errorf("journalctl: %s", said)
		}
		return nil, i18n.Errorf("journalctl: %w", err)
	}
	if len(bytes.TrimSpace(out)) == 0 {
		return nil, i18n.Errorf("journalctl: no entries for %s", strings.Join(args, " "))
	}
	return out[max(0, len(out)-journalTail):], nil
}

// kernelLines selects kernel messages from all boots. --dmesg would return only the current boot.
const kernelLines = "_TRANSPORT=kernel"

// kernel scans the kernel messages in the journal, or else in a log file.
func (m localHost) kernel(ctx context.Context) cluster.Known[[]cluster.LogMatch] {
	f := cluster.LogFacts{Component: "kernel"}
	if m.isLive() {
		b, err := journalctl(ctx, kernelLines)
		if err == nil {
			logscan.Scan(&f, b)
			return f.Signs
		}
	}
	var last error
	for _, path := range []string{"/var/log/kern.log", "/var/log/messages"} {
		b, err := tailBytes(m.underRoot(path), scanTail)
		if err == nil {
			logscan.Scan(&f, b)
			return f.Signs
		}
		last = err
	}
	return cluster.Unknown[[]cluster.LogMatch]("no kernel messages in the journal or in a log file: %v", last)
}

// podLogs reads the last two logs of every static pod's container
// (k8s.io/kubernetes pkg/kubelet/kuberuntime: /var/log/pods/NAMESPACE_NAME_UID/CONTAINER/N.log).
func (m localHost) podLogs() []cluster.LogFacts {
	pods, err := os.ReadDir(m.underRoot(podLogDir))
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return []cluster.LogFacts{{Component: "other", Source: podLogDir, Signs: cluster.Unknown[[]cluster.LogMatch]("%v", err)}}
	}
	var out []cluster.LogFacts
	for _, p := range pods {
		parts := strings.SplitN(p.Name(), "_", 3)
		if len(parts) != 3 || parts[0] != "kube-system" {
			continue
		}
		containers, err := os.ReadDir(filepath.Join(m.underRoot(podLogDir), p.Name()))
		if err != nil {
			continue
		}
		for _, c := range containers {
			if component, ok := componentOf(c.Name()); ok {
				out = append(out, m.containerLogs(component, filepath.Join(podLogDir, p.Name(), c.Name()))...)
			}
		}
	}
	return out
}

func componentOf(container string) (string, bool) {
	switch container {
	case "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler":
		return container, true
	case "haproxy", "keepalived", "kube-vip", "nginx", "nginx-proxy":
		return "load-balancer", true
	}
	return "", false
}

func (m localHost) containerLogs(component, dir string) []cluster.LogFacts {
	entries, err := os.ReadDir(m.underRoot(dir))
	if err != nil {
		return []cluster.LogFacts{{Component: component, Source: dir, Signs: cluster.Unknown[[]cluster.LogMatch]("%v", err)}}
	}
	type log struct {
		path string
		at   time.Time
	}
	var all []log
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(m.underRoot(dir), e.Name())); err == nil && strings.HasSuffix(e.Name(), ".log") {
			all = append(all, log{filepath.Join(dir, e.Name()), info.ModTime()})
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].at.After(all[j].at) })
	var out []cluster.LogFacts
	for i, l := range all[:min(2, len(all))] {
		f := cluster.LogFacts{Component: component, Source: l.path, Previous: i > 0}
		for _, c := range m.cfg.Members {
			if component == "etcd" && c.Host == m.host {
				f.Member = c.Name
			}
		}
		b, err := tailBytes(m.underRoot(l.path), scanTail)
		if err != nil {
			f.Signs = cluster.Unknown[[]cluster.LogMatch]("%v", err)
		} else {
			logscan.Scan(&f, cri.NormalizeLog(b))
		}
		out = append(out, f)
	}
	return out
}
