package diagnose

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
)

// Upgrade describes an upgrade that has not ended well.
type Upgrade struct {
	Nodes upgrade.Nodes `json:"nodes"`
	// Skew lists what Kubernetes does not support.
	Skew []i18n.Text `json:"skew,omitempty"`
	// Running is the upgrade that has not ended. Salvor makes no plan meanwhile.
	Running upgrade.Process `json:"running,omitzero"`
	// Continue is the kubeadm command that goes on with a half-done upgrade. It runs as root on Host.
	Continue string `json:"continue,omitempty"`
	Host     string `json:"host,omitempty"`
	// Back is the command that returns to the versions from before it. It is absent without a vault.
	Back Command `json:"back,omitzero"`
}

// DowngradeCommand returns the command that returns the control plane to the version of a backup.
func DowngradeCommand(backup cluster.Source) Command {
	return Command{Verb: VerbRestore, Args: []string{backup.String(), "--downgrade"}}
}

// upgradeOf returns nil unless one of the findings is about an upgrade, or the cluster is down soon after one.
func upgradeOf(f cluster.Facts, d Diagnosis) *Upgrade {
	downAfterUpgrade := (d.Level.Availability == T2 || d.Level.Availability == T3) && d.Level.Data == D0 && upgrade.Recent(f) != ""
	if !downAfterUpgrade && !rules.Has(d.Findings, rules.UpgradeRunning, rules.UpgradeHalfDone, rules.VersionSkew) {
		return nil
	}
	u := &Upgrade{Nodes: upgrade.Observed(f)}
	u.Skew = u.Nodes.Skew()
	var runs bool
	if u.Running, runs = upgrade.Running(f); runs || !downAfterUpgrade && !upgrade.HalfDone(f) {
		return u
	}
	if u.Host, u.Continue = upgrade.Continuation(f); u.Continue != "" && f.Config.Vault != nil {
		u.Back = DowngradeCommand(cluster.VaultSource(cluster.NewestBackup))
	}
	return u
}

// AwaitsUpgrade reports whether `kubeadm upgrade` is running on a host.
func (d Diagnosis) AwaitsUpgrade() bool { return rules.Has(d.Findings, rules.UpgradeRunning) }

// awaitUpgrade makes waiting the next step, because whatever seems broken may only be restarting.
func awaitUpgrade(v view.Cluster, d Diagnosis) Diagnosis {
	f, _ := d.finding(rules.UpgradeRunning)
	d.Summary, d.Allowed = f.Text, []Advice{{ActWait, f.Code.Repair()}}
	step := findingStep(v, d, f.Code)
	step.Then.Verb = VerbDiagnose
	return d.WithStep(step)
}
