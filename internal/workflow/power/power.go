// Package power plans the shutdown, startup and rolling reboot of a cluster. daemon/ups runs these
// plans when the power fails.
package power

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/nodes"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// StopOptions configures a shutdown.
type StopOptions struct {
	// Until is when the cluster is expected to start again.
	Until time.Time
	Grace time.Duration
	// Force turns refusals into warnings, and continues after failures.
	Force bool
}

// observeForStop gathers the input for a plan that stops hosts, and the reasons not to stop them.
func observeForStop(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, o StopOptions, hosts []string) (plan.Shutdown, *inventory.Inventory, []i18n.Text) {
	cfg, s := fleet.Config, plan.Shutdown{Grace: cluster.Duration(o.Grace), Force: o.Force, At: time.Now().UTC()}
	var objections, expiring []i18n.Text
	if !o.Force { // runs first and alone, because the other queries add load
		objections = StartBlockers(workflow.Observe(ctx, fleet, w.ObserveTimeout(), observe.HashNone).Diagnosis)
	}
	ctx, cancel := timelimit.WithTimeout(ctx, w.ObserveTimeout()+5*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { s.BootSessions = nodes.Boots(ctx, fleet) })
	wg.Go(func() { expiring = expiringBefore(fleet.Certificates(ctx, w.ObserveTimeout()), o.Until) })
	wg.Go(func() {
		if h, err := fleet.API(ctx); err == nil {
			s.Through = h.Name
		}
	})
	in, err := gather.Inventory(ctx, w, cfg)
	wg.Wait()
	if err != nil {
		in, objections = inventory.New(), append(objections, i18n.New("power.no-pods",
			"Cannot determine the order in which to stop pods: %s", err))
	}
	var nodes []string
	for _, h := range hosts {
		n, _ := cfg.Node(h)
		nodes = append(nodes, n.NodeName())
		if s.BootSessions[h].Boot == "" {
			objections = append(objections, i18n.New("power.away", "%s does not respond, so it cannot be stopped.", h))
		}
	}
	if slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return m.Run.Process != nil }) {
		objections = append(objections, i18n.New("power.process",
			"etcd will not start at boot, because it is neither a systemd unit nor a static pod."))
	}
	if slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return m.Run.Docker != "" }) {
		objections = append(objections, i18n.Textf("etcd runs in a Docker container that no unit starts, which this command cannot stop in order."))
	}
	classifyPods(&s, in.Pods, nodes, cfg.Power.Last)
	return s, in, append(objections, expiring...)
}

// StartBlockers returns the problems that could keep the cluster from starting again.
func StartBlockers(d diagnose.Diagnosis) (out []i18n.Text) {
	for _, f := range d.Alarms() {
		if f.Severity == rules.Critical && !f.Code.AboutBackups() {
			out = append(out, f.Text)
		}
	}
	for _, m := range d.Members {
		if m.State != cluster.StateServing {
			out = append(out, i18n.New("power.member", "Member %s is not serving. Run `salvor diagnose`.", m.Name))
		}
	}
	return out
}

// expiringBefore warns of each host with a certificate that expires before the cluster starts again.
func expiringBefore(all []certs.HostReport, restart time.Time) (out []i18n.Text) {
	for _, m := range all {
		if m.List == nil {
			continue
		}
		i := slices.IndexFunc(m.Certificates, func(c certs.Certificate) bool {
			return len(c.Users) > 0 && c.NotAfter.After(time.Now()) && c.NotAfter.Before(restart) // the diagnosis reports those already expired
		})
		if i >= 0 {
			out = append(out, i18n.New("power.certificate",
				"%s: %s expires on %s, before the planned power-on. Run `salvor cluster certs renew --within %dd`.",
				m.Host, m.Certificates[i].Source, m.Certificates[i].NotAfter.Format(time.DateOnly), int(time.Until(restart).Hours()/24)+1))
		}
	}
	return out
}

// classifyPods sorts pods into shutdown groups. Stateful pods stop after ordinary ones, and system
// pods last. A namespace with a CSI driver counts as system, because other pods need its storage.
func classifyPods(s *plan.Shutdown, pods []inventory.Pod, nodes, systemNamespaces []string) {
	systemNamespaces = append([]string{"kube-system"}, systemNamespaces...)
	for _, p := range pods {
		if strings.Contains(strings.Join(p.Images, " "), "node-driver-registrar") {
			systemNamespaces, s.Notes = append(systemNamespaces, p.Namespace), []i18n.Text{i18n.New("warning.power-mounts",
				"Volumes stay mounted. If their storage runs in this cluster, a host may hang during shutdown.")}
		}
	}
	s.StatefulPods, s.SystemPods, s.ReadyPods = map[string][]string{}, map[string][]string{}, map[string][]string{}
	var wontRestart []i18n.Text
	for _, p := range pods {
		switch {
		case !slices.Contains(nodes, p.Node):
			continue
		case slices.Contains(systemNamespaces, p.Namespace), strings.HasPrefix(p.Controller, "DaemonSet/"):
			s.SystemPods[p.Node] = append(s.SystemPods[p.Node], p.UID)
		case len(p.Claims) > 0, strings.HasPrefix(p.Controller, "StatefulSet/"):
			s.StatefulPods[p.Node] = append(s.StatefulPods[p.Node], p.UID)
		}
		if p.RunsToCompletion && p.Phase == "Running" {
			wontRestart = append(wontRestart, i18n.New("warning.power-once", "Pod %s may not run again once it is stopped.",
				p.Namespace+"/"+p.Name))
		} else if p.Ready && !strings.HasPrefix(p.Controller, "Node/") {
			s.ReadyPods[p.Node] = append(s.ReadyPods[p.Node], p.UID)
		}
	}
	s.Notes = append(s.Notes, gather.LimitNotes(wontRestart)...)
}

// PlanOff makes the plan that stops the cluster.
func PlanOff(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, o StopOptions, caseName string) (plan.Plan, error) {
	cfg := fleet.Config
	s, in, objections := observeForStop(ctx, w, fleet, o, cfg.ClusterHosts())
	for _, name := range UnlistedNodes(cfg, in) {
		objections = append(objections, i18n.New("power.stranger",
			"Node %s is not in salvor.yaml and could not be reached, so it would keep running. Check SSH access to it, or add it to the file.", name))
	}
	if cfg.Vault == nil {
		objections = append(objections, i18n.New("audit.no-vault", "salvor.yaml has no vault: see `salvor vault init --help`."))
	}
	switch {
	case len(s.BootSessions) == 0:
		return plan.Plan{}, i18n.Errorf("%w: no host responded", workflow.ErrUnobserved)
	case len(objections) > 0 && !o.Force:
		return plan.Plan{}, i18n.WithHint(workflow.Refuse(objections), "pass --force to stop the cluster anyway")
	case len(cfg.Hooks.PowerOn) == 0:
		objections = append(objections, i18n.New("warning.power-no-hook",
			"hooks.powerOn is not set, so you will have to power the hosts on manually."))
	}
	s.Notes = append(objections, s.Notes...)
	return plan.PowerOff(cfg, s, caseName)
}

// UnlistedNodes returns the nodes that a shutdown of the hosts in cfg would leave running.
func UnlistedNodes(cfg cluster.Config, in *inventory.Inventory) (names []string) {
	for _, n := range in.Nodes {
		if !slices.ContainsFunc(cfg.Kubernetes.Nodes, func(known cluster.Node) bool { return known.NodeName() == n.Name }) {
			names = append(names, n.Name)
		}
	}
	return names
}

// PlanReboot plans a reboot of hosts, one at a time, while the cluster keeps serving.
func PlanReboot(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, grace time.Duration, hosts []string, caseName string) (plan.Plan, error) {
	cfg := fleet.Config
	for _, h := range hosts {
		others := slices.DeleteFunc(slices.Clone(cfg.Members), func(m cluster.Member) bool { return m.Host == h })
		switch {
		case !slices.Contains(cfg.ClusterHosts(), h):
			return plan.Plan{}, workflow.Usage(i18n.Errorf("%q is not one of the cluster's hosts: %s", h, strings.Join(cfg.ClusterHosts(), ", ")))
		case !cfg.IsRemote(h):
			return plan.Plan{}, i18n.Errorf("%w: %s is the local host; run the command from another host", plan.ErrRefused, h)
		case len(others) <= len(cfg.Members)/2:
			return plan.Plan{}, i18n.Errorf("%w: etcd has no quorum without %s; use `salvor cluster power off` and `salvor cluster power on`", plan.ErrRefused, h)
		}
	}
	s, _, objections := observeForStop(ctx, w, fleet, StopOptions{Grace: grace, Until: time.Now().Add(time.Hour)}, hosts)
	if len(objections) > 0 {
		return plan.Plan{}, workflow.Refuse(objections)
	}
	return plan.Reboot(cfg, s, hosts, caseName)
}

// PlanOn makes the plan that starts the cluster.
func PlanOn(ctx context.Context, fleet *rpc.Fleet, caseName string) (plan.Plan, error) {
	cfg, up, hooks := fleet.Config, nodes.Boots(ctx, fleet), map[string]action.SwitchOn{}
	for _, name := range cfg.ClusterHosts() {
		if h, _ := cfg.Host(name); up[name].Boot == "" {
			command, err := nodes.Hook(cfg, h, cfg.Hooks.PowerOn)
			if err != nil {
				return plan.Plan{}, err
			}
			hooks[name] = action.SwitchOn{Command: command, Address: nodes.SSHAddress(h)}
		}
	}
	return plan.PowerOn(cfg, hooks, cmp.Or(cfg.Hooks.Host, cfg.LocalHost().Name), caseName)
}

// FinalBackup takes the backup that precedes a shutdown.
func FinalBackup(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) error {
	v, err := backup.OpenVault(cfg, backup.Options{Encrypt: true, Write: true})
	if err != nil {
		return err
	}
	defer v.Close()
	done, err := backups.Take(ctx, w, cfg, backup.Job{Vault: v})
	if err == nil {
		w.Progress.Print("%s", i18n.New("power.backup", "Backup %s is complete.", done.Manifest.ID))
	}
	return err
}

// AwaitOff lists the pods that a shutdown had to kill, and waits until no remote host responds.
func AwaitOff(ctx context.Context, out progress.Reporter, fleet *rpc.Fleet, caseDir casefile.Directory) error {
	entries, err := casefile.ReadJournal(caseDir.Path(casefile.JournalFile))
	for _, e := range entries {
		var k action.Killed
		if json.Unmarshal(e.Result, &k) == nil && len(k.Pods) > 0 {
			out.Print("%s", i18n.New("power.killed", "Killed after their grace period: %s.", strings.Join(k.Pods, ", ")))
		}
	}
	for end := time.Now().Add(3 * time.Minute); err == nil && wait.Sleep(ctx, time.Second) == nil; {
		up := remoteHostsStillOn(ctx, fleet)
		if len(up) == 0 && ctx.Err() == nil {
			out.Print("%s", i18n.New("power.off", "The hosts are shutting down. Run `salvor cluster power on` to start them again."))
			break
		} else if time.Now().After(end) {
			return i18n.Errorf("%w: hosts still running: %s", workflow.ErrVerdict, strings.Join(up, ", "))
		}
	}
	return cmp.Or(err, ctx.Err())
}

func remoteHostsStillOn(ctx context.Context, fleet *rpc.Fleet) []string {
	ports := map[string]string{}
	for _, h := range fleet.Config.Hosts {
		ports[h.Name] = nodes.SSHAddress(h)
	}
	up, listens := nodes.Boots(ctx, fleet), nodehealth.Probe(ctx, ports)
	return slices.DeleteFunc(fleet.Config.ClusterHosts(), func(h string) bool { return !fleet.Config.IsRemote(h) || up[h].Boot == "" && !listens[h] })
}
