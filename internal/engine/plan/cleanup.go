package plan

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// wasFetched reports whether path is a file that was fetched for the case, and not an existing one.
func wasFetched(path, caseName string) bool {
	dir := filepath.Dir(path)
	return caseName != "" && filepath.Base(dir) == caseName && filepath.Base(filepath.Dir(dir)) == cluster.FetchedDir
}

// Cleanup returns a plan that deletes what p left behind: the directories that it moved aside and
// the images in its case directories. This makes a rollback impossible, so the caller must make sure
// that the cluster has passed verification.
func Cleanup(p Plan, c Choices) (Plan, error) {
	b := &builder{inputs: inputs{facts: cluster.Facts{Config: p.Config}, choices: Choices{Case: p.Case}},
		plan: Plan{Case: c.Case, Undoes: p.Case, Scenario: p.Scenario, Task: p.Task, Config: p.Config, Basis: p.ID, Loss: cleanupLoss(withoutAbsentData(p, c))}}
	if c.Overtaken && p.HasStep(action.KindSetAside) {
		b.plan.Loss = selection.Loss{Revisions: cluster.Unknown[int64]("the cluster no longer runs on this case's data, so the old files may have writes that it lacks")}
	}
	for _, s := range p.Steps {
		b.discardLeftovers(s)
	}
	if base := p.Source.Base; base != nil && wasFetched(base.Path, p.Case) { // a WAL was replayed onto it
		b.add(base.Host, "base", action.Discard{Path: filepath.Dir(base.Path), Case: p.Case})
	}
	return b.plan.sealed()
}

// withoutAbsentData returns p without its loss, if it has kept no data that could have the lost writes.
func withoutAbsentData(p Plan, c Choices) Plan {
	if c.FoundNoData && !p.Loss.SeparateSQLite && !p.HasStep(action.KindSaveOpenFiles) && !p.HasStep(action.KindSaveSnapshot) {
		p.Loss = lossless()
	}
	return p
}

// cleanupLoss returns what is lost for good when the data that p has moved aside is deleted. That
// data has the only copy of whatever p has lost or set apart.
func cleanupLoss(p Plan) selection.Loss {
	if p.destroysVolumeData() { // none of it was moved aside
		return lossless()
	}
	l := p.Loss
	l.UnknownPods = nil // they have ended already
	if l.SeparateWrites > 0 || l.SeparateSQLite {
		l.Revisions, l.PossibleRevisions, l.Proven = cluster.Unknown[int64]("the writes to a separate cluster are deleted too"), 0, false
		l.SeparateWrites, l.SeparateSQLite = 0, false
	}
	if p.has(savesData) {
		l.Revisions, l.PossibleRevisions, l.Proven = cluster.Unknown[int64]("the saved data of a member is deleted too, and no other member is known to have it"), 0, false
	}
	if p.has(keepsLastKey) {
		l.Revisions, l.Proven = cluster.Unknown[int64]("the agents' key is deleted too, and may be the last key to the backups"), false
	}
	if l.None() {
		return lossless()
	}
	return l
}

// discardLeftovers adds the steps that delete what one step of the case has left behind.
func (b *builder) discardLeftovers(s Step) {
	discard := func(idSuffix, path string) {
		if path != "" {
			b.add(s.Host, string(s.ID)+idSuffix, action.Discard{Path: path, Case: b.plan.Undoes})
		}
	}
	switch a := s.Action.(type) {
	case action.CheckImage:
		if wasFetched(a.Path, b.plan.Undoes) {
			discard("", filepath.Dir(a.Path))
		}
	case action.CopyFiles:
		discard("", a.To)
	case action.RunCommand:
		discard("", a.Output)
	case action.PutFiles:
		discard("", a.Aside)
		discard("-undone", a.Aside+".undone")
		discard("-brought", a.From)
	case action.ReplaceFiles:
		discard("", a.Aside)
		discard("-undone", a.Aside+".undone")
	case action.EditFiles:
		discard("", a.Aside)
		discard("-undone", a.Aside+".undone")
	case action.DowngradeFiles:
		b.discardLeftovers(Step{ID: s.ID, Host: s.Host, Action: action.PutFiles{Aside: a.Aside, From: a.From}})
	case action.InstallAgent:
		b.discardLeftovers(Step{ID: s.ID, Host: s.Host, Action: a.PutFiles})
	case action.DeployAgent:
		discard("", a.From)
	case action.RemoveAgent:
		discard("", a.Aside)
	case action.ReaddressFiles:
		discard("", a.Aside)
		discard("-undone", a.Aside+".undone")
	case action.RecordPods:
		discard("", a.Out)
	case action.MakeObjects:
		discard("", a.Aside)
		discard("-brought", a.From)
	case action.MakeListedObjects:
		b.discardLeftovers(Step{ID: s.ID, Host: s.Host, Action: action.MakeObjects{Work: a.With(nil)}})
	default:
		discardData(a, discard)
		discardCredentials(a, discard)
	}
}

// discardData discards the copies of etcd's data that an action has left behind.
func discardData(a action.Action, discard func(idSuffix, path string)) {
	switch a := a.(type) {
	case action.SetAside:
		discard("", a.To)
	case action.Salvage:
		discard("", a.Out)
		discard("-report", a.Out+".json") // written by datadir.Salvage
	case action.SaveOpenFiles:
		discard("", a.Out)
	case action.SaveSnapshot:
		discard("", a.Out)
	case action.BuildMember:
		discard("", a.Dir)
		discard("-note", a.Dir+".salvor.json") // written by datadir.BuildMember
		if a.WALDir != "" && !strings.HasPrefix(a.WALDir, a.Dir+"/") {
			discard("-wal", a.WALDir)
		}
	default:
	}
}

// discardCredentials discards what an action on certificates, keys or tokens has left behind.
func discardCredentials(a action.Action, discard func(idSuffix, path string)) {
	switch a := a.(type) {
	case action.PrepareServer:
		discard("", a.Aside)
		discard("-undone", a.Aside+".undone")
	case action.ExportToken:
		discard("", a.Out)
	case action.RenewCertificates:
		discard("", a.Aside)
		discard("-undone", a.Aside+".undone")
		discard("-made", a.StagingDir)
	case action.SetCertificatesAside:
		discard("", a.Aside)
	case action.RenewServingSecret:
		discard("", a.Aside)
	case action.IssueCertificates:
		discard("", a.To)
	default: // leaves nothing behind
	}
}

// DiscardFetched returns a plan that deletes the files fetched for a case that changed nothing. dirs
// maps each host to its directory. The backup itself stays in the vault. The plan has no Basis.
func DiscardFetched(cfg cluster.Config, caseName string, s diagnose.Scenario, dirs map[string]string, c Choices) (Plan, error) {
	b := &builder{inputs: inputs{facts: cluster.Facts{Config: cfg}, choices: Choices{Case: caseName}},
		plan: Plan{Case: c.Case, Undoes: caseName, Scenario: s, Config: cfg,
			Loss: lossless()}}
	for _, host := range slices.Sorted(maps.Keys(dirs)) {
		if !wasFetched(filepath.Join(dirs[host], "file"), caseName) {
			return Plan{}, i18n.Errorf("delete fetched files: %s on %s was not fetched for case %s", dirs[host], host, caseName)
		}
		b.add(host, host+"-fetched", action.Discard{Path: dirs[host], Case: caseName})
	}
	return b.plan.sealed()
}
