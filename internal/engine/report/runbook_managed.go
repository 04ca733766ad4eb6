package report

import "github.com/salvor-project/salvor/internal/base/i18n"

// managedDisasters adds the commands for the disasters that a provider leaves to its customer.
func (h Runbook) managedDisasters(s *Section, o Options) {
	cfg, vaultArgs := h.Config, h.vaultFlags()
	t := Table{Head: []string{o.sayf("what happened"), o.sayf("what to do")}}
	addRow, vault := o.disasterAdder(&t), cfg.Vault != nil
	nodes, disk := []string{"salvor workloads nodes", "salvor workloads nodes release NAME"}, "--handle HANDLE"
	if len(cfg.Hooks.Replace) > 0 {
		nodes = append(nodes, "salvor workloads nodes replace NAME")
	}
	if len(cfg.Hooks.CreateVolume) > 0 {
		disk = "--snapshot ID"
	}
	addRow(true, i18n.Textf("You have no salvor.yaml"), "salvor setup init --name "+quoteArg(cfg.Cluster)+" --kubeconfig FILE")
	addRow(true, i18n.Textf("The API is down, or rejects requests"), "salvor diagnose")
	addRow(true, i18n.Textf("Objects were deleted minutes ago"), "salvor undelete", "salvor undelete --all-in NAMESPACE")
	addRow(vault, i18n.Textf("Objects were deleted earlier"), "salvor undelete --all-in NAMESPACE --source vault:ID"+vaultArgs)
	addRow(vault, i18n.Textf("The cluster is lost, and you have created another"),
		"salvor undelete --all --mode replacement --source vault:newest --kubeconfig FILE"+vaultArgs)
	addRow(true, i18n.Textf("Nodes are not Ready"), nodes...)
	addRow(true, i18n.Textf("A volume is lost"), "salvor workloads volumes", "salvor workloads volumes rebind NAMESPACE/CLAIM "+disk)
	addRow(true, i18n.Textf("Salvor was interrupted"), "salvor case list", "salvor case resume")
	addRow(vault, i18n.Textf("No incident: run a drill"), "salvor cluster audit", "salvor backup drill"+vaultArgs)
	s.addText(MarkNone, o.text(i18n.Textf("The provider owns the control plane at %s. Contact its support if the API is down.", cfg.Managed.Server)))
	s.addTable(t)
}

func (h Runbook) managedKeys(s *Section, o Options) {
	h.vaultKey(s, o)
	s.addText(MarkNone, o.text(i18n.Textf("Keep copies of salvor.yaml and of every file named in `--target` outside the cluster.")))
}
