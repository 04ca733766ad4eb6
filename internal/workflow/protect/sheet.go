package protect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

// SheetPath returns the path of the recovery sheet.
func (s *Setup) SheetPath() string { return s.besideConfig("-recovery.txt") }

func (s *Setup) saveSheet(lang i18n.Language) error {
	return durable.WriteFile(s.SheetPath(), []byte(Sheet(s.Config, s.Path).In(lang)), 0o644)
}

// Sheet returns the one page that someone needs to recover a cluster. It contains no secret. path is
// the operator's configuration file.
func Sheet(cfg cluster.Config, path string) i18n.Text {
	const blank = "________________________________________"
	var hosts, locations []string
	for _, h := range cfg.Hosts {
		if h.Agent != "" {
			hosts = append(hosts, "--host "+cmdline.QuoteShell(sshAddress(cfg, h)))
		}
	}
	for _, t := range cfg.Vault.Targets {
		locations = append(locations, Location(t))
	}
	name, key, place := cluster.PrintableLine(cfg.Cluster), cmp.Or(cfg.Vault.Identity, cfg.Vault.PassphraseFile, blank), cmp.Or(cluster.PrintableLine(cfg.Runbook.KeyPlace), blank)
	stored := i18n.Textf("%s\nIf Salvor calls them untrusted, pass --trust with the keys that sign them:\n  %s",
		strings.Join(locations, "\n  "), strings.Join(cfg.Vault.Trusted, "\n  "))
	if cfg.Managed != nil {
		return managedSheet(name, key, place, stored, cmdline.QuoteShell(path), cmdline.QuoteShell(portableTarget(cfg)))
	}
	sheet := i18n.Textf(`RECOVERY SHEET FOR CLUSTER %[1]s
Print this page. It contains no secret.

THE RECOVERY KEY
If the nodes are lost, only this key opens the backups. Keep a copy in a safe or
a password manager that depends on neither the cluster nor its site. Keep
salvor.yaml and the storage credentials with it.

  Key file:         %[2]s
  A copy is kept:   %[3]s
  To test a copy:   salvor vault key check --identity KEY \
    --target %[7]s

THE BACKUPS
  %[4]s

IN AN OUTAGE
Delete nothing. recover shows its plan and the data loss before it asks you.

  salvor recover --config %[5]s --identity KEY

Without that file, on any Linux machine with SSH access to the nodes (for S3,
first set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY):

  salvor recover --identity KEY \
    %[6]s \
    --target %[7]s

  The nodes were reinstalled:   first salvor vault put-back
  A node is lost for good:      add --gone NAME
  The recovery was interrupted: salvor case resume
  After the recovery:           salvor workloads quarantine show
  No salvor binary at hand:     each node has %[8]s
`, name, key, place,
		stored, cmdline.QuoteShell(path), strings.Join(hosts, " "), cmdline.QuoteShell(portableTarget(cfg)), agentsetup.Binary)
	if !cfg.Embedded() {
		return sheet
	}
	return i18n.Textf(`%s
Do not run k3s server --cluster-reset. The backups contain the server token.
If no server has it any more, first run salvor vault put-back.
`, sheet)
}

func managedSheet(name, key, place string, locations i18n.Text, config, target string) i18n.Text {
	return i18n.Textf(`RECOVERY SHEET FOR MANAGED CLUSTER %[1]s
Print this page. It contains no secret.

THE RECOVERY KEY
If the agent is lost, only this key opens the backups. Keep a copy in a safe or
a password manager outside this cloud account. Keep salvor.yaml, the storage
credentials and the salvor binary with it.

  Key file:         %[2]s
  A copy is kept:   %[3]s
  To test a copy:   salvor vault key check --identity KEY \
    --target %[6]s

THE BACKUPS
They hold the Kubernetes objects, but not the data in volumes.
  %[4]s

IN AN OUTAGE
If the API server is down, contact the provider, who owns it and etcd.
Otherwise delete nothing. Salvor shows each plan before it asks you.

  export SALVOR_CONFIG=%[5]s
  Find out what is wrong:     salvor diagnose
  List what was just deleted: salvor undelete
  Restore a namespace:        salvor undelete --all-in NAMESPACE --source vault:newest --identity KEY
  Use an older backup:        add --at TIME, with a time before the loss
  Replace a lost cluster:     as below, with --all --mode replacement instead of --all-in
  After an interruption:      salvor case resume

Without that file, or to restore into a new cluster (for S3, first set
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add profile=NAME to the target):

  salvor undelete --all-in NAMESPACE --source vault:newest --identity KEY \
    --kubeconfig FILE --target %[6]s
`, name, key, place, locations, config, target)
}

// portableTarget returns a --target argument without this machine's credentials. It prefers a
// target that outlives the nodes.
func portableTarget(cfg cluster.Config) string {
	targets := clone(cfg).Vault.Targets
	clearAWSProfiles(targets)
	t := targets[max(0, slices.IndexFunc(targets, cluster.VaultTarget.IsOnServer))]
	for _, f := range t.Storage().Files {
		if !f.OnSheet {
			*f.Path = ""
		}
	}
	return strings.TrimSuffix(t.Argument(), "?")
}
