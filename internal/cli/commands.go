package cli

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/command"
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
		command.Demo(sess), command.Protect(sess), command.Status(sess))
	group("disaster", "During an outage:",
		command.Diagnose(sess), command.Explain(sess), command.Console(sess),
		command.Recover(sess), command.Restore(sess), command.Undo(sess), command.Undelete(sess),
		under(noun("case", "Plan, resume, roll back or report on a recovery or another operation"),
			command.CaseList, command.CaseEvidence, command.CasePlan, command.CaseApply,
			command.CaseResume, command.CaseRollback, command.CaseReport, command.CaseCleanup),
		under(noun("workloads", "Bring back controllers, nodes, volumes and applications"),
			command.Quarantine, command.Nodes, command.Volumes, command.Apps))
	group("backups", "Backups:",
		under(command.Backup(sess),
			command.BackupTimeline, command.Browse, command.Export, command.Drill, withLog(command.BackupGuard)),
		command.Vault(sess), command.Snapshot(sess))
	group("admin", "Administration:",
		command.Fleet(sess),
		under(noun("cluster", "Verify and audit; manage certificates, power, self-healing and failover"),
			command.Verify, command.Changes, command.Audit, command.Runbook, command.Certs,
			command.Power, command.Heal, command.Standby, command.Balancer),
		under(noun("setup", "Set up salvor.yaml, SSH host keys and the agent step by step"),
			command.SetupInit, command.KnownHosts, withLog(command.Agent), versionCommand))
	root.SetHelpCommandGroupID("admin")

	// These are hidden. Only Salvor itself and its build run them.
	root.AddCommand(command.Host(sess), command.CanaryPod(), command.DemoMember(), command.DrillInside(sess), help.ManCommand(),
		command.ProtectCheck(sess), command.ProtectPod(sess))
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
