package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/command/audit"
	"github.com/salvor-project/salvor/internal/cli/command/cases"
	"github.com/salvor-project/salvor/internal/cli/command/certs"
	"github.com/salvor-project/salvor/internal/cli/command/demo"
	"github.com/salvor-project/salvor/internal/cli/command/diagnosis"
	"github.com/salvor-project/salvor/internal/cli/command/drill"
	"github.com/salvor-project/salvor/internal/cli/command/objects"
	"github.com/salvor-project/salvor/internal/cli/command/power"
	"github.com/salvor-project/salvor/internal/cli/command/recovery"
	"github.com/salvor-project/salvor/internal/cli/command/services"
	"github.com/salvor-project/salvor/internal/cli/command/setup"
	"github.com/salvor-project/salvor/internal/cli/command/snapshot"
	"github.com/salvor-project/salvor/internal/cli/command/standby"
	"github.com/salvor-project/salvor/internal/cli/command/vault"
	"github.com/salvor-project/salvor/internal/cli/command/workloads"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/help"
	"github.com/salvor-project/salvor/internal/cli/session"
)

// addCommands adds the top-level commands. The help groups them by when they are needed, starting
// with the commands for an outage.
func addCommands(sess *session.Session, root *cobra.Command) {
	group := func(id, title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title})
		for _, c := range commands {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	group("disaster", "During an outage:",
		diagnosis.DiagnoseCommand(sess), diagnosis.ExplainCommand(sess), diagnosis.EvidenceCommand(sess),
		recovery.RecoverCommand(sess), recovery.RestoreCommand(sess), recovery.PlanCommand(sess),
		cases.ListCommand(sess), cases.ApplyCommand(sess), cases.ResumeCommand(sess), cases.RollbackCommand(sess),
		cases.VerifyCommand(sess), cases.ReportCommand(sess), cases.CleanupCommand(sess),
		certs.Command(sess), vault.TimelineCommand(sess), objects.UndeleteCommand(sess))
	group("after", "After the control plane is back:",
		workloads.QuarantineCommand(sess), workloads.NodesCommand(sess), workloads.VolumesCommand(sess), workloads.AppsCommand(sess),
		standby.BalancerCommand(sess))
	group("before", "Setup and preparation:",
		setup.InitCommand(sess), setup.KnownHostsCommand(sess), vault.BackupCommand(sess), vault.Command(sess), flags.WithLog(sess, vault.GuardCommand(sess)),
		flags.WithLog(sess, services.AgentCommand(sess)), services.HealCommand(sess), audit.Command(sess), audit.RunbookCommand(sess),
		drill.Command(sess), power.Command(sess), standby.Command(sess))
	group("objects", "Kubernetes objects in backups:", objects.BrowseCommand(sess), objects.ExportCommand(sess))
	group("files", "etcd files and other commands:", snapshot.Command(sess), demo.Command(sess), versionCommand(sess))
	root.SetHelpCommandGroupID("files")
	root.SetCompletionCommandGroupID("files")

	// These are hidden. Only Salvor itself and its build run them.
	root.AddCommand(services.HostCommand(sess), services.CanaryPodCommand(), demo.MemberCommand(), drill.InsideCommand(sess), help.ManCommand())
}

// applyDefaults adds to c and its subcommands what all commands have in common.
func applyDefaults(sess *session.Session, c *cobra.Command) {
	if c.Long != "" {
		c.Long += "\n\n" + exit.Help
	}
	if c.Args != nil {
		c.Args = help.Args(c.Args)
	}
	for _, sub := range c.Commands() {
		switch {
		case sub.RunE == nil: // it only has subcommands; cobra rejects an unknown one only if RunE is set
			sub.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
		case sub.PreRunE == nil && !sub.Hidden:
			sub.PreRunE = sess.Formats("text", "json")
		}
		applyDefaults(sess, sub)
	}
}
