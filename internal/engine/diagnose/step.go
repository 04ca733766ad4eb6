package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// Step is what to do next. Every diagnosis that is not healthy has one.
type Step struct {
	Kind StepKind `json:"kind"`
	// Salvor is the command that shows the plan, that uses the missing fact, or that explains the manual step.
	Salvor Command `json:"salvor"`
	// Source is the ID of the source that the plan restores, if the command names one.
	Source string `json:"source,omitempty"`
	// Shell is the command of a manual step. It runs as root on each of Hosts, or where Salvor runs if there are none.
	Shell string   `json:"shell,omitempty"`
	Hosts []string `json:"hosts,omitempty"`
	// Then is the command to run after the manual step.
	Then Command `json:"then,omitzero"`
	// Supply says which fact is missing, and how to supply it.
	Supply i18n.Text `json:"supply,omitzero"`
}

// StepKind says who acts next.
type StepKind string

// The kinds of steps.
const (
	// StepPlan means that Salvor has a plan.
	StepPlan StepKind = "plan"
	// StepManual means that a person has to run a command.
	StepManual StepKind = "manual"
	// StepSupply means that Salvor lacks one fact.
	StepSupply StepKind = "supply"
)

// Command is a command line of Salvor.
type Command struct {
	Verb Verb     `json:"verb"`
	Args []string `json:"args,omitempty"`
	Sudo bool     `json:"sudo,omitempty"`
	// Flags repeat those of the command that made the diagnosis. They are already quoted.
	Flags []string `json:"flags,omitempty"`
}

// Verb is a subcommand of Salvor.
type Verb string

// The subcommands that a diagnosis can recommend.
const (
	VerbDiagnose   Verb = "diagnose"
	VerbChanges    Verb = "cluster changes"
	VerbVerify     Verb = "cluster verify"
	VerbExplain    Verb = "explain"
	VerbPlan       Verb = "case plan"
	VerbRecover    Verb = "recover"
	VerbRestore    Verb = "restore"
	VerbUndo       Verb = "undo"
	VerbResume     Verb = "case resume"
	VerbRenew      Verb = "cluster certs renew"
	VerbNodes      Verb = "workloads nodes"
	VerbRepairNode Verb = "workloads nodes repair"
	VerbListVault  Verb = "vault ls"
)

// Words returns the arguments of the program, without Flags.
func (c Command) Words() []string { return append(strings.Fields(string(c.Verb)), c.Args...) }

// String returns the command line for a shell, or "" for the zero Command.
func (c Command) String() string {
	if c.Verb == "" {
		return ""
	}
	line := "salvor"
	if c.Sudo {
		line = "sudo salvor"
	}
	for _, word := range c.Words() {
		line += " " + cmdline.QuoteShell(word)
	}
	return strings.Join(append([]string{line}, c.Flags...), " ")
}

// Observes reports whether the command observes the cluster, and so accepts the flags for that.
func (c Command) Observes() bool {
	return slices.Contains([]Verb{VerbDiagnose, VerbChanges, VerbPlan, VerbRecover, VerbRestore}, c.Verb)
}

// Is reports whether the command is one of the verbs, with nothing that Salvor has added.
func (c Command) Is(verbs ...Verb) bool {
	return slices.Contains(verbs, c.Verb) && len(c.Args) == 0 && !c.Sudo
}

// IsPlain reports whether the command only repeats what a refused recovery has done.
func (c Command) IsPlain() bool { return c.Is(VerbDiagnose, VerbPlan, VerbRecover) }

// WithStep returns the diagnosis with another next step.
func (d Diagnosis) WithStep(s Step) Diagnosis {
	d.Step, d.Next = s, s.Salvor.String()
	return d
}

// WithFlags returns the diagnosis with flags added to those of its commands that accepts selects.
func (d Diagnosis) WithFlags(flags []string, accepts func(Command) bool) Diagnosis {
	s := d.Step
	commands := []*Command{&s.Salvor, &s.Then}
	if d.Upgrade != nil {
		own := *d.Upgrade
		d.Upgrade, commands = &own, append(commands, &own.Back)
	}
	for _, c := range commands {
		if accepts(*c) {
			c.Flags = slices.Concat(c.Flags, flags)
		}
	}
	return d.WithStep(s)
}

func planStep(verb Verb, args ...string) Step {
	return Step{Kind: StepPlan, Salvor: Command{Verb: verb, Args: args}}
}

func restoreStep(source string) Step {
	s := planStep(VerbRestore, source)
	s.Source = source
	return s
}

// supplyStep is the step that supplies a missing fact as how describes, and then diagnoses again.
func supplyStep(how i18n.Text, diagnoseArgs ...string) Step {
	return Step{Kind: StepSupply, Supply: how, Salvor: Command{Verb: VerbDiagnose, Args: diagnoseArgs}}
}

func explain(code rules.Code) Command {
	return Command{Verb: VerbExplain, Args: []string{string(code)}}
}
