package workflow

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
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

// Stopping is how the operator wants machines stopped.
type Stopping struct {
	// Until is the planned return.
	Until time.Time
	Grace time.Duration
	// Force makes warnings of refusals, and goes on after failures.
	Force bool
}

// livesOf asks the cluster's machines for which start of theirs this is.
func livesOf(ctx context.Context, fleet *rpc.Fleet) map[string]action.Life {
	ctx, cancel := context.WithTimeout(ctx, DefaultBudget)
	defer cancel()
	all := map[string]action.Life{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, name := range fleet.Config.Machines() {
		h, _ := fleet.Host(name) // it is the configuration's
		wg.Go(func() {
			var l action.Life
			if state, raw, _ := h.Done(ctx, fleet.Config, "", action.AwaitBoot{}); state == action.Yes && json.Unmarshal(raw, &l) == nil {
				mu.Lock()
				defer mu.Unlock()
				all[name] = l
			}
		})
	}
	wg.Wait()
	return all
}

// lookForStop gives what the stop of some machines goes by, and what speaks against it.
func (w *Workflow) lookForStop(ctx context.Context, fleet *rpc.Fleet, o Stopping, hosts []string) (plan.Stop, *inventory.Inventory, []i18n.Text) {
	cfg, s := fleet.Config, plan.Stop{Grace: cluster.Duration(o.Grace), Force: o.Force, At: time.Now().UTC()}
	var against, ending []i18n.Text
	if !o.Force { // alone, since the other questions are load
		against = wouldNotStart(Observe(ctx, fleet, w.budget(), observe.HashNone).Diagnosis)
	}
	ctx, cancel := context.WithTimeout(ctx, w.budget()+5*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { s.Lives = livesOf(ctx, fleet) })
	wg.Go(func() { ending = endingBefore(fleet.Certificates(ctx, w.budget()), o.Until) })
	wg.Go(func() {
		if h, err := fleet.API(ctx); err == nil {
			s.Through = h.Name
		}
	})
	in, err := w.Inventory(ctx, cfg)
	if wg.Wait(); err != nil {
		in, against = inventory.New(), append(against, i18n.New("power.no-pods", err))
	}
	var nodes []string
	for _, h := range hosts {
		n, _ := cfg.Node(h)
		if nodes = append(nodes, n.NodeName()); s.Lives[h].Boot == "" {
			against = append(against, i18n.New("power.away", h))
		}
	}
	if slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return m.Run.Process != nil }) {
		against = append(against, i18n.New("power.process"))
	}
	sortPods(&s, in.Pods, nodes, cfg.Power.Last)
	return s, in, append(against, ending...)
}

// wouldNotStart are the findings with which nobody should rely on a next start.
func wouldNotStart(d diagnose.Diagnosis) (out []i18n.Text) {
	for _, f := range d.Alarms() {
		if f.Severity == diagnose.Critical && !strings.HasPrefix(string(f.Code), "backup-") {
			out = append(out, f.Text)
		}
	}
	for _, m := range d.Members {
		if m.State != diagnose.StateServing {
			out = append(out, i18n.New("power.member", m.Name))
		}
	}
	return out
}

func endingBefore(all []certs.Machine, back time.Time) (out []i18n.Text) {
	for _, m := range all {
		if m.List == nil {
			continue
		}
		if i := slices.IndexFunc(m.Certificates, func(c certs.Certificate) bool {
			return len(c.Users) > 0 && c.NotAfter.After(time.Now()) && c.NotAfter.Before(back) // what has ended is the diagnosis's
		}); i >= 0 {
			out = append(out, i18n.New("power.certificate", m.Host, m.Certificates[i].Source, m.Certificates[i].NotAfter.Format(time.DateOnly), int(time.Until(back).Hours()/24)+1))
		}
	}
	return out
}

// sortPods finds those that stop later than the others. A namespace with a CSI driver is
// somebody's storage.
func sortPods(s *plan.Stop, pods []inventory.Pod, nodes, last []string) {
	last = append([]string{"kube-system"}, last...)
	for _, p := range pods {
		if strings.Contains(strings.Join(p.Images, " "), "node-driver-registrar") {
			last, s.Notes = append(last, p.Namespace), []i18n.Text{i18n.New("warning.power-mounts")}
		}
	}
	s.Stateful, s.System, s.Ready = map[string][]string{}, map[string][]string{}, map[string][]string{}
	var ending []i18n.Text
	for _, p := range pods {
		switch {
		case !slices.Contains(nodes, p.Node):
			continue
		case slices.Contains(last, p.Namespace), strings.HasPrefix(p.Controller, "DaemonSet/"):
			s.System[p.Node] = append(s.System[p.Node], p.UID)
		case len(p.Claims) > 0, strings.HasPrefix(p.Controller, "StatefulSet/"):
			s.Stateful[p.Node] = append(s.Stateful[p.Node], p.UID)
		}
		if p.Once && p.Phase == "Running" {
			ending = append(ending, i18n.New("warning.power-once", p.Namespace+"/"+p.Name))
		} else if p.Ready && !strings.HasPrefix(p.Controller, "Node/") {
			s.Ready[p.Node] = append(s.Ready[p.Node], p.UID)
		}
	}
	s.Notes = append(s.Notes, Few(ending)...)
}

func (w *Workflow) refuse(against []i18n.Text) error {
	var lines []string
	for _, t := range against {
		lines = append(lines, t.In(w.Lang))
	}
	return i18n.Errorf("%w: %s", plan.ErrRefused, strings.Join(lines, "\n"))
}

// PlanPowerOff makes the plan that stops the cluster.
func (w *Workflow) PlanPowerOff(ctx context.Context, fleet *rpc.Fleet, o Stopping, caseName string) (plan.Plan, error) {
	cfg := fleet.Config
	s, in, against := w.lookForStop(ctx, fleet, o, cfg.Machines())
	for _, n := range in.Nodes {
		if !slices.ContainsFunc(cfg.Kubernetes.Nodes, func(known cluster.Node) bool { return known.NodeName() == n.Name }) {
			against = append(against, i18n.New("power.stranger", n.Name))
		}
	}
	if cfg.Vault == nil {
		against = append(against, i18n.New("audit.no-vault"))
	}
	switch {
	case len(s.Lives) == 0:
		return plan.Plan{}, i18n.Errorf("%w: no machine answers", ErrUnseen)
	case len(against) > 0 && !o.Force:
		return plan.Plan{}, i18n.WithHint(w.refuse(against), "--force stops it all the same")
	case len(cfg.Hooks.PowerOn) == 0:
		against = append(against, i18n.New("warning.power-no-hook"))
	}
	s.Notes = append(against, s.Notes...)
	return plan.PowerOff(cfg, s, caseName)
}

// PlanReboot makes the plan that starts some machines anew while the cluster serves.
func (w *Workflow) PlanReboot(ctx context.Context, fleet *rpc.Fleet, grace time.Duration, hosts []string, caseName string) (plan.Plan, error) {
	cfg := fleet.Config
	for _, h := range hosts {
		others := slices.DeleteFunc(slices.Clone(cfg.Members), func(m cluster.Member) bool { return m.Host == h })
		switch {
		case !slices.Contains(cfg.Machines(), h):
			return plan.Plan{}, UsageError{i18n.Errorf("%q is none of the cluster's machines: %s", h, strings.Join(cfg.Machines(), ", "))}
		case !cfg.Distant(h):
			return plan.Plan{}, i18n.Errorf("%w: %s is this machine; run the command on another", plan.ErrRefused, h)
		case len(others) <= len(cfg.Members)/2:
			return plan.Plan{}, i18n.Errorf("%w: etcd has no quorum without %s; use `salvor power off` and `salvor power on`", plan.ErrRefused, h)
		}
	}
	s, _, against := w.lookForStop(ctx, fleet, Stopping{Grace: grace, Until: time.Now().Add(time.Hour)}, hosts)
	if len(against) > 0 {
		return plan.Plan{}, w.refuse(against)
	}
	return plan.Reboot(cfg, s, hosts, caseName)
}

// PlanPowerOn makes the plan that starts the cluster.
func PlanPowerOn(ctx context.Context, fleet *rpc.Fleet, caseName string) (plan.Plan, error) {
	cfg, up, hooks := fleet.Config, livesOf(ctx, fleet), map[string]action.SwitchOn{}
	for _, name := range cfg.Machines() {
		if h, _ := cfg.Host(name); up[name].Boot == "" {
			command, err := hookFor(cfg, h, cfg.Hooks.PowerOn)
			if err != nil {
				return plan.Plan{}, err
			}
			hooks[name] = action.SwitchOn{Command: command, Address: sshdOf(h)}
		}
	}
	return plan.PowerOn(cfg, hooks, cmp.Or(cfg.Hooks.Host, cfg.Own().Name), caseName)
}

// hookFor fills a hook with what salvor.yaml knows of a machine.
func hookFor(cfg cluster.Config, h cluster.Host, hook []string) ([]string, error) {
	n, _ := cfg.Node(h.Name)
	at, _ := cluster.ParseSSHAddress(h.Address) // a local one has none
	return nodehealth.Machine{Name: cmp.Or(n.NodeName(), h.Name), Address: at.Host, Zone: h.Zone}.Fill(hook)
}

// LastBackup makes the one before a stop.
func (w *Workflow) LastBackup(ctx context.Context, cfg cluster.Config) error {
	v, err := OpenVault(cfg, backup.Options{Seal: true, Write: true})
	if err != nil {
		return err
	}
	defer v.Close()
	done, err := w.BackUp(ctx, v, cfg, nil)
	if err == nil {
		w.tell("%s", i18n.New("power.backup", done.Manifest.ID).In(w.Lang))
	}
	return err
}

// AwaitOff names the pods that a stop had to kill, and waits until no other machine answers.
func (w *Workflow) AwaitOff(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder) error {
	entries, err := casefile.ReadJournal(folder.Path(casefile.JournalFile))
	for _, e := range entries {
		var k action.Killed
		if json.Unmarshal(e.Result, &k) == nil && len(k.Pods) > 0 {
			w.tell("%s", i18n.New("power.killed", strings.Join(k.Pods, ", ")).In(w.Lang))
		}
	}
	for end := time.Now().Add(3 * time.Minute); err == nil && pause(ctx, time.Second); {
		up := stillOn(ctx, fleet)
		if len(up) == 0 && ctx.Err() == nil {
			w.tell("%s", i18n.New("power.off").In(w.Lang))
			break
		} else if time.Now().After(end) {
			return i18n.Errorf("%w: still on: %s", ErrVerdict, strings.Join(up, ", "))
		}
	}
	return cmp.Or(err, ctx.Err())
}

// stillOn are the other machines whose sshd answers.
func stillOn(ctx context.Context, fleet *rpc.Fleet) []string {
	ports := map[string]string{}
	for _, h := range fleet.Config.Hosts {
		ports[h.Name] = sshdOf(h)
	}
	up, listens := livesOf(ctx, fleet), nodehealth.Listen(ctx, ports)
	return slices.DeleteFunc(fleet.Config.Machines(), func(h string) bool { return !fleet.Config.Distant(h) || up[h].Boot == "" && !listens[h] })
}
