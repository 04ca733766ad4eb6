package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/command/audit"
	"github.com/salvor-project/salvor/internal/cli/command/cases"
	"github.com/salvor-project/salvor/internal/cli/command/certs"
	"github.com/salvor-project/salvor/internal/cli/command/changes"
	"github.com/salvor-project/salvor/internal/cli/command/demo"
	"github.com/salvor-project/salvor/internal/cli/command/diagnosis"
	"github.com/salvor-project/salvor/internal/cli/command/drill"
	"github.com/salvor-project/salvor/internal/cli/command/objects"
	"github.com/salvor-project/salvor/internal/cli/command/power"
	"github.com/salvor-project/salvor/internal/cli/command/protect"
	"github.com/salvor-project/salvor/internal/cli/command/recovery"
	"github.com/salvor-project/salvor/internal/cli/command/services"
	"github.com/salvor-project/salvor/internal/cli/command/setup"
	"github.com/salvor-project/salvor/internal/cli/command/snapshot"
	"github.com/salvor-project/salvor/internal/cli/command/standby"
	"github.com/salvor-project/salvor/internal/cli/command/status"
	"github.com/salvor-project/salvor/internal/cli/command/vault"
	"github.com/salvor-project/salvor/internal/cli/command/webconsole"
	"github.com/salvor-project/salvor/internal/cli/command/workloads"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/help"
	"github.com/salvor-project/salvor/internal/cli/session"
)

func init() { //nolint:gochecknoinits // cobra has only this global switch, and tests build trees in parallel
	cobra.EnableCommandSorting = false
}

// addCommands adds all commands. The help lists them in this order, which is the order of use.
func addCommands(sess *session.Session, root *cobra.Command) {
	group := func(id, title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title})
		for _, c := range commands {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	// under adds each command to parent, and again to root as its short form, which is not listed.
	under := func(parent *cobra.Command, commands ...constructor) *cobra.Command {
		for _, build := range commands {
			full, short := build(sess), build(sess)
			if full.Name() == "cases" {
				full.Use = "list"
			}
			help.SetShortForm(full, short.Name())
			parent.AddCommand(full)
			root.AddCommand(short)
		}
		return parent
	}
	group("start", "Getting started:",
		demo.Command(sess), protect.Command(sess), status.Command(sess))
	group("disaster", "During an outage:",
		diagnosis.DiagnoseCommand(sess), diagnosis.ExplainCommand(sess), webconsole.Command(sess),
		recovery.RecoverCommand(sess), recovery.RestoreCommand(sess), changes.UndoCommand(sess), objects.UndeleteCommand(sess),
		under(noun("case", "Plan, resume, roll back or report on a recovery or another operation"),
			cases.ListCommand, diagnosis.EvidenceCommand, recovery.PlanCommand, cases.ApplyCommand,
			cases.ResumeCommand, cases.RollbackCommand, cases.ReportCommand, cases.CleanupCommand),
		under(noun("workloads", "Bring back controllers, nodes, volumes and applications"),
			workloads.QuarantineCommand, workloads.NodesCommand, workloads.VolumesCommand, workloads.AppsCommand))
	group("backups", "Backups:",
		under(vault.BackupCommand(sess),
			vault.TimelineCommand, objects.BrowseCommand, objects.ExportCommand, drill.Command, withLog(vault.GuardCommand)),
		vault.Command(sess), snapshot.Command(sess))
	group("admin", "Administration:",
		status.FleetCommand(sess),
		under(noun("cluster", "Verify and audit; manage certificates, power, self-healing and failover"),
			cases.VerifyCommand, changes.Command, audit.Command, audit.RunbookCommand, certs.Command,
			power.Command, services.HealCommand, standby.Command, standby.BalancerCommand),
		under(noun("setup", "Set up salvor.yaml, SSH host keys and the agent step by step"),
			setup.InitCommand, setup.KnownHostsCommand, withLog(services.AgentCommand), versionCommand))
	root.SetHelpCommandGroupID("admin")

	// These are hidden. Only Salvor itself and its build run them.
	root.AddCommand(services.HostCommand(sess), services.CanaryPodCommand(), demo.MemberCommand(), drill.InsideCommand(sess), help.ManCommand(),
		protect.CheckCommand(sess), protect.PodCommand(sess))
}

// constructor builds a command. A cobra command has one parent, so each path needs its own.
type constructor func(*session.Session) *cobra.Command

// noun returns a command that only groups others.
func noun(name, short string) *cobra.Command {
	return &cobra.Command{Use: name, Short: short, Args: cobra.NoArgs}
}

// withLog adds the flags of a command that runs unattended.
func withLog(build constructor) constructor {
	return func(sess *session.Session) *cobra.Command { return flags.WithLog(sess, build(sess)) }
}

// applyDefaults adds to c and its subcommands what all commands have in common.
func applyDefaults(sess *session.Session, c *cobra.Command) {
	if c.Long != "" {
		c.Long += "\n\n" + exit.Help
	}
	if c.Example == "" {
		c.Example = help.Example(c)
	}
	flags.AcceptHumanTimes(sess.UI, c)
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
