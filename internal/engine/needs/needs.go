// Package needs decides which facts a diagnosis or a plan still lacks. Next is the entry point.
// The package does no I/O: its caller fetches what is missing, and asks again.
package needs

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Goal is what the facts are gathered for.
type Goal int

const (
	// ForDiagnosis only reads.
	ForDiagnosis Goal = iota
	// ForRecovery also brings the source to a host, finds the workers and makes a plan.
	ForRecovery
	// ForPlan makes a plan from an observation that is already complete.
	ForPlan
)

// Kind is one way to get more facts.
type Kind string

// The kinds of needs.
const (
	// EarlierSetup finds the backup of a downgrade, what it changes on each host, and the data that goes with it.
	EarlierSetup Kind = "earlier-setup"
	// WorkerSetup finds what a downgrade changes on the workers that were added since.
	WorkerSetup Kind = "worker-setup"
	// LeftBehind finds the histories in the vault that the cluster has left without Salvor.
	LeftBehind Kind = "left-behind"
	// NewestBackup adds only the vault's newest data, to compare the data dirs with.
	NewestBackup Kind = "newest-backup"
	// AllBackups adds every backup in the vault as a candidate.
	AllBackups Kind = "all-backups"
	// Bucket adds the snapshots that the servers have uploaded to S3.
	Bucket Kind = "bucket"
	// UnfinishedCase reads the case that has stopped before its last step, and compares it with the hosts.
	UnfinishedCase Kind = "unfinished-case"
	// RecentRebuild reads the last rebuild or its rollback, whose loss a plan must show if the outage has not ended.
	RecentRebuild Kind = "recent-rebuild"
	// SourceExists checks a source for which no plan will be made.
	SourceExists Kind = "source-exists"
	// Copy copies a backup, a recovery point or a local file to a host.
	Copy Kind = "copy"
	// Read reads a snapshot on a host, outside the locations in salvor.yaml.
	Read Kind = "read"
	// Extract makes a plain copy of a snapshot that is in an archive, a directory or S3.
	Extract Kind = "extract"
	// Comparison replays and compares the sources whose logs do not show how they relate.
	Comparison Kind = "comparison"
	// APIServers adds the API servers that the data names and salvor.yaml lacks.
	APIServers Kind = "api-servers"
	// Workers adds the workers that the source's data names and salvor.yaml lacks.
	Workers Kind = "workers"
	// OutageWorkers adds the workers that a repair needs: those that fail, have an image, or run the canary.
	OutageWorkers Kind = "outage-workers"
	// Evidence observes again, because programs are still starting.
	Evidence Kind = "evidence"
	// RecordedRevision looks up the highest revision in the vault and in the earlier cases.
	RecordedRevision Kind = "recorded-revision"
	// DeletedObjects looks for the earlier versions of the objects that a repair recreates.
	DeletedObjects Kind = "deleted-objects"
	// Suspects looks for the changes to the objects on which a broken link depends, and tries their undo.
	Suspects Kind = "suspects"
	// Quarantine asks the source's host what to suspend after the restore.
	Quarantine Kind = "quarantine"
)

// ChangesDiagnosis reports whether the diagnosis depends on what is fetched.
func (k Kind) ChangesDiagnosis() bool {
	return !slices.Contains([]Kind{RecentRebuild, RecordedRevision, Quarantine, DeletedObjects, WorkerSetup}, k)
}

// Need is one thing to fetch. Source is set for the kinds that concern a source.
type Need struct {
	Kind   Kind
	Source cluster.Source
}

// State is what has been asked for and gathered so far.
type State struct {
	Goal Goal
	// Source is the source that the operator named, or its copy on a host once there is one.
	Source cluster.Source
	// Rewind is true if the operator asked to go back to an earlier state.
	Rewind bool
	// Downgrade is true if that includes the version of the control plane.
	Downgrade bool

	Facts     cluster.Facts
	Diagnosis diagnose.Diagnosis
	// Plan is the plan for these facts. It is zero if there is none.
	Plan plan.Plan
	// Rechecks is true if the facts are compared with those of a case, so no other case matters. OnlyData is
	// true if only the copies of the data are compared.
	Rechecks, OnlyData bool
	// Continues is true if the recovery finishes an interrupted case, and so needs no plan.
	Continues bool
	// HasBackups is true if the listing of the vault shows any.
	HasBackups bool
	// Waited is how often Evidence was fetched.
	Waited int
	// Tried lists the needs that were fetched, successfully or not.
	Tried []Need
}

// Next returns the first need that has not been tried. It reports false if nothing is missing.
func Next(s State) (Need, bool) {
	if s.Continues {
		return Need{}, false
	}
	var checks []func() Need
	switch s.Goal {
	case ForDiagnosis:
		checks = []func() Need{s.leftBehind, s.backups, s.unfinishedCase, s.bucket, s.comparison, s.suspects}
		if s.OnlyData {
			checks = []func() Need{s.leftBehind, s.backups}
		}
	case ForRecovery:
		checks = []func() Need{s.leftBehind, s.earlierSetup, s.backupsForCase, s.unfinishedCase, s.outageWorkers, s.evidence, s.backups, s.bucket, s.comparison, s.sourceOnHost, s.plainSource, s.apiServers, s.workers, s.workerSetup,
			s.recentRebuild, s.recordedRevision, s.quarantine, s.suspects, s.deletedObjects}
	case ForPlan:
		checks = []func() Need{s.recordedRevision, s.quarantine}
	}
	for _, check := range checks {
		if need := check(); need.Kind != "" && !slices.Contains(s.Tried, need) {
			return need, true
		}
	}
	return Need{}, false
}

// Observed replaces the facts with a new observation of the hosts, so that whatever was added to
// the old ones may be needed again.
func (s *State) Observed(f cluster.Facts) {
	f.WorkersSought = s.Facts.WorkersSought
	s.Facts = f
	s.Tried = slices.DeleteFunc(slices.Clone(s.Tried), func(n Need) bool {
		return slices.Contains([]Kind{LeftBehind, NewestBackup, AllBackups, UnfinishedCase, Bucket, Comparison, RecordedRevision, Evidence, Suspects}, n.Kind)
	})
}

func needIf(needed bool, kind Kind) Need {
	if !needed {
		return Need{}
	}
	return Need{Kind: kind}
}

// lacksData reports whether the cluster's data is neither being served nor on the members' disks.
func (s State) lacksData() bool {
	level := s.Diagnosis.Level.Data
	return level == diagnose.D2 || level == diagnose.D3 || s.Diagnosis.Replaced()
}

func (s State) unfinishedCase() Need {
	c, found := s.Facts.Cases().Unfinished()
	return needIf(found && !c.Running && !s.Rechecks, UnfinishedCase)
}

func (s State) recentRebuild() Need {
	_, found := s.Facts.Cases().RecentRebuild(s.Facts.At)
	_, undone := s.Facts.Cases().RecentRollback(s.Facts.At)
	return needIf(s.Plan.ID != "" && (found && len(s.Plan.Earlier) == 0 || undone > 0), RecentRebuild)
}

// backupsForCase lists the backups early, because a later one keeps an unfinished case from being resumed.
func (s State) backupsForCase() Need {
	if s.unfinishedCase().Kind == "" {
		return Need{}
	}
	return s.backups()
}

func (s State) bucket() Need {
	lost := s.lacksData() || s.Diagnosis.Scenario == diagnose.AllLost
	return needIf(lost && s.Facts.Config.Profile().UploadsSnapshots, Bucket)
}

func (s State) comparison() Need {
	return needIf(len(diagnose.SourcesToCompare(s.Facts, s.Diagnosis)) > 0, Comparison)
}

func (s State) rebuilds() bool { return s.Plan.Expect.BuiltBy != "" }

// apiServers are needed only by a rebuild, which must stop them all.
func (s State) apiServers() Need {
	return needIf(s.rebuilds() && s.Facts.Config.MayHaveRemoteAPIServers(), APIServers)
}

// workers are needed only by a rebuild, which restarts their kubelets.
func (s State) workers() Need {
	return needIf(s.rebuilds() && len(s.Facts.Config.APIServers()) > 0, Workers)
}

// onlyRepairs reports whether the operator has left the choice to Salvor, and etcd needs no plan of its own.
func (s State) onlyRepairs() bool {
	return s.Source == cluster.Source{} && !s.Rewind && !s.Downgrade && (s.Plan.ID == "" || s.Plan.Task == plan.TaskRepair)
}

func (s State) outageWorkers() Need {
	d := s.Diagnosis
	wanted := len(d.WantedWorkers(s.Facts))+len(d.WantedImages(s.Facts)) > 0 || s.Plan.HasStep(action.KindWalkCanary)
	return needIf(s.onlyRepairs() && d.Level.Data == diagnose.D0 && wanted, OutageWorkers)
}

// maxWaits limits the observations that wait for evidence. They take longer than a static pod needs to be replaced.
const maxWaits = 25

func (s State) evidence() Need {
	return needIf(s.onlyRepairs() && s.Diagnosis.AwaitsEvidence(s.Waited > 0) && s.Waited < maxWaits, Evidence)
}

func (s State) recordedRevision() Need { return needIf(s.rebuilds(), RecordedRevision) }

func (s State) quarantine() Need { return needIf(s.Plan.RestoresOldData(), Quarantine) }

func (s State) suspects() Need {
	_, found := s.Diagnosis.ObjectOutage(s.Facts)
	return needIf(found && s.onlyRepairs(), Suspects)
}

func (s State) deletedObjects() Need {
	return needIf(s.Plan.Task == plan.TaskRepair && len(plan.DeletedObjects(s.Facts, s.Diagnosis)) > 0, DeletedObjects)
}

func (s State) earlierSetup() Need { return needIf(s.Downgrade, EarlierSetup) }

func (s State) workerSetup() Need { return needIf(s.Downgrade && s.rebuilds(), WorkerSetup) }
