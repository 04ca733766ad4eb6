package cli

import "github.com/spf13/cobra"

// addCommandGroups groups the commands in the help by when they are needed, starting with the
// commands for an outage.
func addCommandGroups(root *cobra.Command) {
	of := map[string]string{}
	for _, g := range []struct {
		id, title string
		commands  []string
	}{
		{"disaster", "During an outage:", []string{"diagnose", "explain", "certs", "timeline", "undelete", "recover", "restore", "resume", "rollback", "plan", "apply", "verify", "report", "cleanup", "cases", "evidence"}},
		{"after", "After the control plane is back:", []string{"quarantine", "nodes", "volumes", "apps", "balancer"}},
		{"before", "Setup and preparation:", []string{"init", "known-hosts", "backup", "vault", "agent", "guard", "audit", "runbook", "drill", "power", "heal", "standby"}},
		{"objects", "Kubernetes objects in backups:", []string{"browse", "export"}},
		{"files", "etcd files and other commands:", []string{"snapshot", "demo", "version", "completion", "help"}},
	} {
		root.AddGroup(&cobra.Group{ID: g.id, Title: g.title})
		for _, c := range g.commands {
			of[c] = g.id
		}
	}
	for _, c := range root.Commands() {
		c.GroupID = of[c.Name()]
	}
	root.SetHelpCommandGroupID(of["help"])
	root.SetCompletionCommandGroupID(of["completion"])
}
