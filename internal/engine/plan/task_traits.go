package plan

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// TaskTraits describes how a task differs from an ordinary one, which has the zero value.
type TaskTraits struct {
	// Purpose completes "a plan to …". Phase is the title of all its steps.
	Purpose, Phase i18n.Text
	// InsteadOfResume says what to run if the task needs a fresh observation each time. It then
	// supports neither a resume nor a rollback.
	InsteadOfResume i18n.Text
	// BeforeResume names the failures that a resume cannot repair, and what to run for them.
	BeforeResume i18n.Text
	// AdviceCommands are the commands of Salvor that InsteadOfResume or BeforeResume names.
	AdviceCommands []string
	// KeptByRollback says what a rollback leaves in place. No rollback is then suggested.
	KeptByRollback i18n.Text
	// AfterSuccess and AfterOmission are the operator's next step, if all or only some of it was done.
	AfterSuccess, AfterOmission i18n.Text
	// AfterCommand is the command that AfterSuccess or AfterOmission names.
	AfterCommand string
	// Prevention says how to avoid needing the task again.
	Prevention i18n.Text
	// OnlyAgents is true if it changes nothing but Salvor's own installation.
	OnlyAgents           bool
	ReplacesCertificates bool
}

// Traits describes the task.
func (t Task) Traits() (traits TaskTraits) {
	switch t {
	case TaskPowerOff:
		traits = TaskPowerOn.Traits()
		traits.AfterSuccess = i18n.Textf("To start the cluster again, run `salvor cluster power on`.")
		traits.AfterCommand = "salvor cluster power on"
	case TaskPowerOn, TaskReboot:
		traits.InsteadOfResume = i18n.Textf("run `salvor cluster power on` to start whatever is stopped, or `salvor cluster power off --force` to stop the rest")
		traits.AdviceCommands = []string{"salvor cluster power on", "salvor cluster power off --force"}
	case TaskFence, TaskUnfence:
		traits.InsteadOfResume = i18n.Textf("run `salvor cluster standby unfence` to start the primary, or `salvor cluster standby takeover` to start the standby")
		traits.AdviceCommands = []string{"salvor cluster standby unfence", "salvor cluster standby takeover"}
	case TaskHoldBack:
		traits.InsteadOfResume = i18n.Textf("fix the problem that the healer reported, then run `salvor recover` to join the host")
		traits.AdviceCommands = []string{"salvor recover"}
	case TaskProtect:
		traits.OnlyAgents = true
	case TaskUnprotect:
		traits.OnlyAgents = true
		traits.InsteadOfResume = i18n.Textf("run `salvor protect --remove` to remove the remaining agents, or `salvor protect` to install them again")
		traits.AdviceCommands = []string{"salvor protect --remove", "salvor protect"}
	case TaskCertificates, TaskNewCA:
		traits.ReplacesCertificates = true
	case TaskUndo:
		traits.Purpose = i18n.Textf("undo changes to objects")
	case TaskUndelete:
		traits.Purpose = i18n.Textf("recreate deleted objects")
		traits.Prevention = i18n.Textf("Find who deleted the objects in the API server's audit log, and review their permissions: `kubectl auth can-i --list --as USER`.")
	case TaskVelero: // its steps only create the Restores, which Velero never retries
		traits.Phase = i18n.Textf("Restore with Velero")
		traits.BeforeResume = i18n.Textf("if the Restore has failed, see why with `velero restore describe`, then run `salvor workloads volumes restore` again")
		traits.AdviceCommands = []string{"salvor workloads volumes restore"}
		traits.KeptByRollback = i18n.Textf("A rollback does not remove what Velero has restored.")
		traits.AfterOmission = i18n.Textf("If you need the data of these PVCs, fix the cause and run `salvor workloads volumes restore` again.")
		traits.AfterCommand = "salvor workloads volumes restore"
	}
	return traits
}

// Resumable reports whether the task supports a resume and a rollback.
func (t Task) Resumable() bool { return t.Traits().InsteadOfResume.IsZero() }

// Advice returns what to run when a case of this task has stopped, or the zero Text if that is just a resume.
func (t Task) Advice(caseDir string) i18n.Text {
	traits := t.Traits()
	if traits.BeforeResume.IsZero() {
		return traits.InsteadOfResume
	}
	return i18n.Textf("%s; otherwise run `salvor case resume %s`", traits.BeforeResume, caseDir)
}
