package setup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// Programs lists the programs that the configuration puts on the host, in the order of their links.
// runtime is the container runtime's unit.
func (h Host) Programs(runtime string) (all []cluster.Program) {
	add := func(name string, link cluster.LinkName, unit, manifest string) {
		listed := unit != "" && slices.ContainsFunc(all, func(p cluster.Program) bool { return node.UnitName(p.Unit) == node.UnitName(unit) })
		if unit+manifest != "" && !listed {
			all = append(all, cluster.Program{Name: name, Link: link, Unit: unit, Manifest: manifest})
		}
	}
	n, _ := h.Config.Node(h.Name)
	for _, m := range h.Config.Members {
		if m.Host == h.Name {
			add(cmp.Or(string(m.Run.Distribution), "etcd"), cluster.LinkEtcd, m.Run.Systemd, m.Run.StaticPod)
		}
	}
	if n.HasKubelet() {
		add(cmp.Or(string(n.Distribution), "kubelet"), cluster.LinkKubelet, n.Unit(), "")
		add(runtime, cluster.LinkRuntime, runtime, "")
	}
	add(string(cluster.RoleAPIServer), cluster.LinkAPIServer, n.APIServer.Systemd, n.APIServer.StaticPod)
	for _, r := range []cluster.Role{cluster.RoleControllerManager, cluster.RoleScheduler} {
		add(string(r), cluster.LinkControllers, n.Component(r).Systemd, n.Component(r).StaticPod)
	}
	if n.API != "" {
		all = append(all, cluster.Program{Name: cluster.Kubectl, Link: cluster.LinkEndpoint})
		record, _ := h.Load() // the facts say why there is none
		for _, name := range []string{"haproxy", "keepalived", "kube-vip"} {
			if manifest := h.manifestOf(name, record); manifest != "" {
				add(name, cluster.LinkEndpoint, "", manifest)
			} else if h.servesEndpoint(name, record) {
				add(name, cluster.LinkEndpoint, name, "")
			}
		}
	}
	order := cluster.Links()
	slices.SortStableFunc(all, func(a, b cluster.Program) int { return slices.Index(order, a.Link) - slices.Index(order, b.Link) })
	return all
}

// servesEndpoint reports whether a service is part of the endpoint on this host. Debian enables keepalived
// before it is configured, and an operator may have started it without enabling it, or replaced it.
func (h Host) servesEndpoint(service string, r Record) bool {
	enabled := len(h.Glob("/etc/systemd/system/*.wants/"+service+".service")) > 0
	if service != "keepalived" {
		return enabled
	}
	config := h.File(keepalivedConfig)
	endpoint, err := url.Parse(h.Config.Kubernetes.LoadBalancer)
	hasAddress := err == nil && slices.ContainsFunc(strings.Fields(string(config.Data)), func(word string) bool {
		address, _, _ := strings.Cut(word, "/")
		return address != "" && address == endpoint.Hostname()
	})
	runs, hasRun := !h.File("/run/keepalived.pid").Absent, len(r.Programs[service]) > 0
	mayHaveRun := len(r.Programs) == 0 && h.manifestOf("kube-vip", r) == "" && len(unitfile.Files(h.Root, "keepalived.service")) > 0
	return hasRun || enabled && !config.Lost() || hasAddress && (runs || mayHaveRun)
}

// manifestOf returns the manifest of a static pod that salvor.yaml does not list, or "". The file need not
// be named after its pod. If it is gone or invalid, the record still knows it.
func (h Host) manifestOf(pod string, r Record) string {
	recorded := ""
	if items := r.Programs[pod]; len(items) > 0 && filepath.Dir(items[0].Name) == node.DefaultManifestDir {
		recorded = items[0].Name
	}
	if recorded != "" && !h.File(recorded).Absent {
		return recorded
	}
	for _, name := range h.Glob(node.DefaultManifestDir + "/*") {
		text := h.File(name).Data
		if !staticpod.IsManifestName(name) || !bytes.Contains(text, []byte(pod)) {
			continue
		}
		if found, ok := staticpod.Identify(text); found.Name == pod || !ok && strings.HasPrefix(filepath.Base(name), pod+".") {
			return name
		}
	}
	return recorded
}

// Inspect returns a program with the state of its process and its definition.
func (h Host) Inspect(ctx context.Context, p cluster.Program) (cluster.Program, error) {
	switch {
	case p.Unit != "":
		u, err := node.ShowUnit(ctx, p.Unit)
		p.State, p.Boot, p.NeedsReload, p.Since, p.PID = u.Active, u.Boot, u.NeedsReload, time.Time{}, u.MainPID
		if u.MainPID > 0 {
			p.Since = node.StartOf(u.MainPID)
		} else if u.Load != "loaded" {
			p.Problem = i18n.Textf("systemd reports its unit as %s", u.Load)
		}
		return p, err
	case p.Manifest != "":
		process, err := node.Component{Program: p.Name, Run: cluster.Component{StaticPod: p.Manifest}}.Process()
		p.Since, p.Problem, p.Changed = process.Since, h.manifestProblem(p), h.File(p.Manifest).Changed
		return p, err
	}
	return p, nil
}

func (h Host) manifestProblem(p cluster.Program) i18n.Text {
	_, err := staticpod.Load(h.Path(p.Manifest))
	switch strays := h.Strays(p); {
	case errors.Is(err, fs.ErrPermission):
	case errors.Is(err, fs.ErrNotExist):
		return i18n.Textf("%s does not exist", p.Manifest)
	case err != nil:
		return i18n.Textf("%s: %v", p.Manifest, err)
	case len(strays) > 0:
		return i18n.Textf("%s defines the same pod as %s", strays[0], filepath.Base(p.Manifest))
	}
	return i18n.Text{}
}

// Strays returns the other files in the manifest directory that define a program's pod.
func (h Host) Strays(p cluster.Program) []string {
	own, err := staticpod.Load(h.Path(p.Manifest))
	if err != nil {
		own = staticpod.Pod{Namespace: "kube-system", Name: p.Name}
	}
	return slices.DeleteFunc(h.Glob(filepath.Dir(p.Manifest)+"/[^.]*"), func(name string) bool {
		pod, err := staticpod.Load(h.Path(name))
		return name == p.Manifest || err != nil || !pod.Is(own)
	})
}

// RejectedProbe returns the path of a probe that an API server with this manifest rejects, because the kubelet sends no credential.
func RejectedProbe(manifest []byte) string {
	if pod, err := staticpod.Read(manifest); err != nil || cmdline.Flags(pod.Main().Words())["anonymous-auth"] != "false" {
		return ""
	}
	return staticpod.AnonymousProbe(manifest)
}
