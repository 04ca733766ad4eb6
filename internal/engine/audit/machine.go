package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube"
)

// Machine is what only an audit asks of one.
type Machine struct {
	// Boot is the same for all that run on one kernel.
	Boot string `json:"boot"`
	// Unflushed are the settings by which a write of etcd's may not reach the disk.
	Unflushed []string `json:"unflushed,omitempty"`
	// Backends are those of its HAProxy that lead to API servers: true where they ask /readyz.
	Backends map[string]bool `json:"backends,omitempty"`
	// Dropped are the APIs that somebody has asked its API server for, with the release that drops each.
	Dropped cluster.Known[map[string]string] `json:"dropped"`
	Stock   Stock                            `json:"stock"`
}

// Look asks this machine.
func Look(ctx context.Context, cfg cluster.Config, name string) (m Machine, err error) {
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return m, err
	}
	m.Boot, m.Backends = text("/proc/sys/kernel/random/boot_id"), backends(text(cmp.Or(cfg.Balancer.File, "/etc/haproxy/haproxy.cfg")), cfg)
	for _, member := range cfg.Members {
		if member.Host != name {
			continue
		}
		dir, err := filepath.EvalSymlinks(member.WAL())
		p, failed := node.Find(ctx, member)
		if err = errors.Join(err, failed); err != nil {
			return m, err
		}
		m.Unflushed = append(m.Unflushed, unflushed(string(mounts), dir, "/sys")...)
		started := text(fmt.Sprintf("/proc/%d/cmdline", p.PID)) + text(fmt.Sprintf("/proc/%d/environ", p.PID))
		if regexp.MustCompile(`(?i)unsafe.no.fsync(=true|=1)?\x00`).MatchString(started) {
			m.Unflushed = append(m.Unflushed, "--unsafe-no-fsync")
		}
	}
	if n, _ := cfg.Node(name); n.API != "" {
		m.Dropped, m.Stock = cluster.From(dropped(ctx, n)), stockOf(ctx, cfg, n)
	}
	return m, nil
}

// text is empty of a file that cannot be read.
func text(path string) string {
	b, _ := os.ReadFile(path)
	return strings.TrimSpace(string(b))
}

// unflushed names what keeps a sync in a folder from reaching the medium. A write cache alone
// does not: the kernel flushes it, unless it is told that there is none.
func unflushed(mounts, dir, sys string) (out []string) {
	on := make([]string, 4) // device, mount point, type, options
	for line := range strings.Lines(mounts) {
		if f := strings.Fields(line); len(f) > 3 && len(f[1]) >= len(on[1]) && strings.HasPrefix(dir+"/", strings.TrimSuffix(f[1], "/")+"/") {
			on = f
		}
	}
	for _, word := range append(strings.Split(on[3], ","), on[2]) {
		if slices.Contains([]string{"nobarrier", "barrier=0", "volatile", "fsync=volatile", "tmpfs", "ramfs"}, word) {
			out = append(out, on[1]+" ("+word+")")
		}
	}
	disk := sys + "/block/" + strings.TrimRight(filepath.Base(on[0]), "0123456789")
	own, _ := filepath.Glob(disk + "/device/scsi_disk/*/cache_type")
	if text(disk+"/queue/write_cache") == "write through" && strings.HasPrefix(text(append(own, disk+"/cache_type")[0]), "write back") {
		out = append(out, disk+"/queue/write_cache")
	}
	return out
}

// backends reads a configuration of HAProxy.
func backends(conf string, cfg cluster.Config) map[string]bool {
	type section struct{ http, readyz, checks, unchecked, api bool }
	ports := map[string]bool{}
	for _, n := range cfg.APIServers() {
		ports[portOf(n.API)] = true
	}
	out, name := map[string]bool{}, ""
	var defaults, s section
	for line := range strings.Lines(conf) {
		line, _, _ = strings.Cut(line, "#")
		switch f := append(strings.Fields(line), "", "", ""); f[0] {
		case "defaults":
			name, s = f[0], section{}
		case "backend", "listen", "frontend", "global":
			name, s = f[1], defaults
		case "option", "http-check":
			s.http = s.http || f[1] == "httpchk"
			if (f[1] == "httpchk" || f[1] == "send") && strings.Contains(line, "/") {
				s.readyz = strings.Contains(line, "/readyz")
			}
		case "default-server":
			s.checks = s.checks || slices.Contains(f, "check")
		case "server":
			s.api, s.unchecked = s.api || ports[portOf(f[2])], s.unchecked || !s.checks && !slices.Contains(f, "check")
		}
		if name == "defaults" {
			defaults = s
		} else if s.api {
			out[name] = s.http && s.readyz && !s.unchecked
		}
	}
	return out
}

func portOf(address string) string {
	return strings.TrimSuffix(address[strings.LastIndex(address, ":")+1:], "/")
}

// dropped asks the API server, which knows both what is used and what will go.
func dropped(ctx context.Context, n cluster.Node) (map[string]string, error) {
	c, err := kube.Open(n.Kubeconfig, n.API)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	all, err := c.Page(ctx, "/metrics")
	out := map[string]string{}
	for _, f := range regexp.MustCompile(`apiserver_requested_deprecated_apis\{group="(.*?)",removed_release="([\d.]+)",resource="(.*?)".*version="(.*?)"`).FindAllStringSubmatch(all, -1) {
		out[strings.TrimPrefix(f[1]+"/"+f[4]+" "+f[3], "/")] = f[2]
	}
	return out, err
}
