package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// undoInCluster restores the old addresses in the member list and the ConfigMaps, while the cluster is
// still running. A rebuild does not need this, because the old data dirs have the old addresses.
func (b undoer) undoInCluster(p Plan, effects map[StepID]Effect) (needs []StepID) {
	for _, s := range slices.Backward(p.Steps) {
		if effects[s.ID] == EffectNone || p.HasStep(action.KindPutInPlace) || !b.reached(s.Host) {
			continue
		}
		switch a := s.Action.(type) {
		case action.ReaddressObjects:
			needs = []StepID{b.addOptional(s.Host, s.Host, action.ReaddressObjects{Moves: a.Moves.Reverse()}, needs...)}
		case action.UpdateMember:
			needs = []StepID{b.add(s.Host, a.Name, action.Undo(a)[0], needs...)}
		default:
		}
	}
	return needs
}

// rewrittenFiles returns the files that a step of a recovery rewrites, and the action that restores them.
func rewrittenFiles(s Step) ([]string, action.Action) {
	switch a := s.Action.(type) {
	case action.ReaddressFiles:
		return a.Files, action.RestoreAddresses(a)
	case action.DowngradeFiles:
		return a.Files(), action.Undo(a)[0]
	default:
		return nil, nil
	}
}

// undoFiles restores the files whose addresses or versions were changed, and restarts the kubelets that read them.
func (b undoer) undoFiles(p Plan, effects map[StepID]Effect, needs []StepID) (out []StepID) {
	for _, s := range p.Steps {
		files, restore := rewrittenFiles(s)
		if restore == nil || effects[s.ID] == EffectNone || !b.reached(s.Host) {
			continue
		}
		last := b.add(s.Host, s.Host, restore, slices.Concat(needs, b.beforeAPIServers)...)
		if anyContains(files, "kubelet") && !p.Config.Embedded() {
			last = b.addOptional(s.Host, s.Host, action.RestartKubelet{}, last)
		}
		out = append(out, last)
	}
	return out
}

// enableRestoredManifests enables the restored manifests on hosts where the rollback stops
// nothing. This is needed because RestoreAddresses restores a deleted manifest as disabled.
func (b undoer) enableRestoredManifests(needs []StepID) {
	for _, s := range b.plan.Steps {
		a, ok := s.Action.(action.RestoreAddresses)
		if !ok || b.onlyHosts[s.Host] {
			continue
		}
		n, _ := b.facts.Config.Node(s.Host)
		for _, r := range cluster.Roles() {
			if slices.Contains(a.Files, n.Component(r).StaticPod) {
				b.addOptional(s.Host, string(r)+"."+s.Host, action.EnableComponent{Role: r}, needs...)
			}
		}
	}
}

// startAtOldAddresses makes a rollback wait for its members at their old addresses. The rollback's
// configuration has the new ones, because Salvor needs those to reach the hosts.
func (b undoer) startAtOldAddresses(p Plan) {
	for i, s := range b.plan.Steps {
		if a, ok := s.Action.(action.StartMember); ok {
			a.Back = p.Config.Moves.Reverse()
			b.plan.Steps[i].Action = a
		}
	}
}

// readdresses reports whether a plan changes addresses in files or in the member list.
func (p Plan) readdresses() bool {
	return p.HasStep(action.KindReaddressFiles, action.KindUpdateMember)
}

func (p Plan) rewritesFile(host, path string) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool {
		files, _ := rewrittenFiles(s)
		return s.Host == host && slices.Contains(files, path)
	})
}
