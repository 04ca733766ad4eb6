package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// checkDisabled applies to a plan that replaces all of etcd. Every API server on the plan's hosts
// must be disabled before etcd is touched, and the other components before an API server is enabled.
// Members that have lost their quorum may stop at any time.
func (p Plan) checkDisabled(before ancestors) error {
	if !p.HasStep(action.KindPutInPlace) { // no data dir is replaced
		return nil
	}
	disableSteps := map[string]StepID{}
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.DisableComponent); ok {
			disableSteps[string(a.Role)+"@"+s.Host] = s.ID
		}
	}
	touched := p.Hosts()
	for _, n := range p.Config.Kubernetes.Nodes {
		for _, r := range cluster.Roles() {
			if !hasComponent(n, r) || embeds(p.Config, n.Host) || !slices.Contains(touched, n.Host) {
				continue
			}
			disable, ok := disableSteps[string(r)+"@"+n.Host]
			if !ok {
				return i18n.Errorf("check plan: the %s on %s keeps running while etcd is replaced", r, n.Host)
			}
			for _, s := range p.Steps {
				enable, ok := s.Action.(action.EnableComponent)
				harmless := s.Action.Kind() == action.KindStopMember && p.quorumIsLost() && p.Undoes == ""
				mustWait := ok && enable.Role == cluster.RoleAPIServer || r == cluster.RoleAPIServer && affectsMember(s.Action) && !harmless
				if mustWait && !before[s.ID][disable] {
					return i18n.Errorf("check plan: %s does not wait for %s", s.ID, disable)
				}
			}
		}
	}
	return nil
}

// affectsMember reports whether an action stops or starts a member, or moves its files.
func affectsMember(a action.Action) bool {
	return slices.Contains([]action.Kind{action.KindStopMember, action.KindSetAside, action.KindPutInPlace, action.KindStartMember}, a.Kind())
}

// checkEnabled requires every disabled component to be enabled again: API servers only after etcd is
// verified or starting on rebuilt data, and the other components only after etcd is verified and an API
// server is ready.
func (p Plan) checkEnabled(before ancestors) error {
	if p.Task == TaskFence || p.Task == TaskUnfence || p.Task == TaskHoldBack {
		return nil // these tasks only disable or only enable
	}
	for _, s := range p.Steps {
		switch a := s.Action.(type) {
		case action.DisableComponent:
			if !p.enables(s.Host, a.Role) {
				return i18n.Errorf("check plan: the component disabled by %s is never enabled again", s.ID)
			}
		case action.EnableComponent:
			for _, want := range p.prerequisites(s.Host, a.Role, before[s.ID]) {
				if !p.containsKind(before[s.ID], want) {
					return i18n.Errorf("check plan: %s does not wait for any %s step", s.ID, want)
				}
			}
		default:
		}
	}
	return nil
}

// prerequisites returns the kinds of steps that must be among the earlier ones when a component is enabled.
func (p Plan) prerequisites(host string, r cluster.Role, earlier map[StepID]bool) []action.Kind {
	notYetPlaced := func(s Step) bool { return s.Action.Kind() == action.KindPutInPlace && !earlier[s.ID] }
	switch {
	case p.Undoes != "" || p.Task == TaskRepairNode || p.Task.EditsSetup(): // there is no new data to verify
		return nil
	case r != cluster.RoleAPIServer:
		return []action.Kind{action.KindAwaitAPI, action.KindCanary}
	case p.ServesFirst():
		return []action.Kind{action.KindCheckHash, action.KindCanary}
	case p.mayStartEarly(host) && !slices.ContainsFunc(p.Steps, notYetPlaced):
		return []action.Kind{action.KindStartMember}
	}
	return []action.Kind{action.KindCanary}
}

func (p Plan) enables(host string, r cluster.Role) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool {
		a, ok := s.Action.(action.EnableComponent)
		return ok && s.Host == host && a.Role == r
	})
}

func (p Plan) containsKind(ids map[StepID]bool, k action.Kind) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return ids[s.ID] && s.Action.Kind() == k })
}
