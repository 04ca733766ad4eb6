package plan

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// setups returns the proposals of the hosts that the plan can change. The hosts that do not work come first.
func (in *inputs) setups() []hostfiles.Downgrade {
	all := slices.DeleteFunc(slices.Clone(in.choices.Setups), func(p hostfiles.Downgrade) bool { return len(p.Edits) == 0 || !in.reached(p.Host) })
	rank := func(p hostfiles.Downgrade) int {
		if slices.ContainsFunc(in.diag.Chain, func(n chain.Node) bool { return n.Host == p.Host && !n.ControlPlane().Works() }) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(all, func(a, b hostfiles.Downgrade) int { return rank(a) - rank(b) })
	return all
}

func (in *inputs) downgradeFiles(p hostfiles.Downgrade, stopped bool) action.DowngradeFiles {
	h, _ := in.facts.Config.Host(p.Host)
	return action.DowngradeFiles{Edits: p.Edits, From: FetchedDir(h, in.choices.Case), Aside: replacedDir(h, in.choices.Case), Stopped: stopped,
		OnWorker: len(in.facts.Config.Manifests(p.Host)) == 0}
}

// provideImages adds the steps that bring each missing image to its host, from another node if possible.
func (r *repairer) provideImages() {
	for _, p := range r.setups() {
		var copies []diagnose.ImageCopy
		for _, image := range p.Images {
			if image.Present || len(image.For) == 0 {
				continue
			}
			i := slices.IndexFunc(r.choices.Setups, func(other hostfiles.Downgrade) bool {
				exports := slices.ContainsFunc(other.Images, func(x cluster.Image) bool { return x.Name == image.Name && x.Exportable })
				return exports && diagnose.CanCopyImages(r.facts, other.Host, p.Host)
			})
			if i >= 0 {
				copies = append(copies, diagnose.ImageCopy{Name: image.Name, From: r.choices.Setups[i].Host})
				continue
			}
			r.then(p.Host, filepath.Base(image.For[0])+"."+p.Host, action.PullImage{Image: image.Name})
			r.warnings = append(r.warnings, i18n.Textf("%s lacks the image %s, and no node can supply it. It is pulled first; if that fails, nothing is changed.", p.Host, image.Name))
		}
		to, _ := r.facts.Config.Host(p.Host)
		r.copyImages(to, copies)
	}
}

// downgradeWarnings returns what a downgrade leaves as it is.
func (in *inputs) downgradeWarnings() (all []i18n.Text) {
	for _, p := range in.choices.Setups {
		all = append(all, p.Warnings...)
	}
	for _, h := range in.facts.Hosts {
		if !h.Reached.OK && len(in.facts.Config.Manifests(h.Name)) > 0 {
			all = append(all, i18n.Textf("%s keeps its version. Reinstall it before it joins again.", h.Name))
		}
	}
	if advice := in.choices.Downgrade.KubeletAdvice(in.facts); !advice.IsZero() {
		all = append(all, advice)
	}
	return all
}

// downgradeInPlace plans a TaskDowngrade. Like a repair, it takes one node after another.
func downgradeInPlace(in inputs) (Plan, error) {
	if !diagnose.HasOnlySetupProblems(in.facts, in.diag) {
		return Plan{}, i18n.Errorf("%w: a patch release goes back without the data, so etcd must be repaired first: %s", ErrRefused, in.diag.Summary)
	}
	r := &repairer{inputs: in}
	r.provideImages()
	var hosts []string
	awaited := 0
	for _, p := range in.setups() {
		h, _ := in.facts.Host(p.Host)
		if !h.Node.Setup.OK {
			return Plan{}, i18n.Errorf("%w: %s: %s", ErrInsufficientFacts, h.Name, h.LastKnownGood().Explain())
		}
		r.then(p.Host, p.Host, in.downgradeFiles(p, false))
		r.restart(h, chain.Link{Name: cluster.LinkKubelet}, cluster.Remedy{Restart: p.Restart})
		if hosts = append(hosts, p.Host); r.hasQuorumWith(hosts) {
			r.awaitNodes(hosts[awaited:])
			awaited = len(hosts)
		}
	}
	r.startControllers(hosts)
	g := in.choices.Downgrade
	r.warnings = append(r.warnings, in.choices.Warnings...)
	p, err := r.compose(TaskDowngrade, append(in.downgradeWarnings(), i18n.Textf(
		"The data is not touched, so the ConfigMap kubeadm-config and the add-ons keep what the upgrade has written. `kubeadm upgrade apply v%s` sets them back too.", g.Version))...)
	if err != nil {
		return Plan{}, err
	}
	p.Downgrade, p.Expect.Checks = g, []Check{CheckVersions, CheckLinks, CheckSteps}
	return p.sealed()
}

// beginDowngrade adds the steps that must succeed before a rebuild stops anything, and returns the last of them.
func (b rebuilder) beginDowngrade() []StepID {
	r := &repairer{inputs: b.inputs}
	r.provideImages()
	b.plan.Steps, b.plan.Warnings = append(b.plan.Steps, r.steps...), append(b.plan.Warnings, r.warnings...)
	return r.last
}

// downgradeAll replaces the files while the control plane is stopped. It returns stops plus those steps.
func (b rebuilder) downgradeAll(stops []StepID) []StepID {
	needs := slices.Concat(stops, b.beforeAPIServers)
	for _, p := range b.setups() {
		if a := b.downgradeFiles(p, true); a.OnWorker { // it must not keep the control plane down
			b.beforeAPIServers = append(b.beforeAPIServers, b.addOptional(p.Host, p.Host, a, needs...))
		} else {
			stops = append(slices.Clip(stops), b.add(p.Host, p.Host, a, needs...))
		}
	}
	return stops
}

// concludeDowngrade says what a downgrade with data does, and how to get the newer objects back.
func (b *builder) concludeDowngrade() {
	g := *b.choices.Downgrade
	if revision := b.plan.Source.Revision; revision.OK {
		if member := MostAdvancedMember(b.facts, revision.Value); member != "" {
			newer := b.sourceAfterwards(cluster.Source{Kind: cluster.SourceSurvivor, Name: member})
			g.Undelete = fmt.Sprintf("salvor undelete --all --source %s --created-after %d", cmdline.QuoteShell(newer.String()), revision.Value)
		}
	}
	b.plan.Downgrade = &g
	b.plan.Warnings = slices.Concat(b.plan.Warnings, b.plan.UndeleteAdvice(), b.downgradeWarnings())
}
