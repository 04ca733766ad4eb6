package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// TaskRepairNode restores the files that a control plane node has lost.
const TaskRepairNode Task = "repair-node"

// RepairNode returns a plan that writes one stage of files, derived from those of the host source, to
// host. It restarts the static pods there, because a container keeps seeing the deleted
// file or directory that was mounted into it.
func RepairNode(r Rekeying, f cluster.Facts, d diagnose.Diagnosis, host, source string) (Plan, error) {
	r.writeFiles(0)
	if len(r.steps) == 0 {
		return Compose(TaskRepairNode, r.Config, r.Case, nil)
	}
	// A kubelet starts nothing while its API server hangs, so the API server stops first and starts
	// last.
	n, _ := r.Config.Node(host)
	r.then(host, apiServerSubject(n), action.DisableComponent{Role: cluster.RoleAPIServer})
	r.then(host, host, action.RestartKubelet{})
	memberServes, warnings := false, []i18n.Text{i18n.New("warning.repair-node",
		"The missing files of %[1]s are derived from those of %[2]s, so settings that only %[1]s had are not restored. Afterwards, `salvor diagnose` shows whether its etcd member needs `salvor recover`.", host, source)}
	for _, m := range r.Config.Members {
		if m.Host == host && !hasWAL(f, m.Name) {
			warnings = append(warnings, emptyMemberWarning(m, r.Stages[0][host]))
		}
		if m.Host == host && keepsData(f, d, m) {
			stopped := r.startRepaired(f, m)
			if stopped && diagnose.QuorumNeeds(f, m.Name) {
				warnings = append(warnings, quorumInterruptedWarning(m.Name))
			}
			memberServes = d.HasQuorum()
			if memberServes {
				r.then(host, m.Name, action.AwaitQuorum{Member: m.Name, Voters: quorumOf(len(r.Config.Members))})
			}
		}
	}
	for _, role := range []cluster.Role{cluster.RoleControllerManager, cluster.RoleScheduler} {
		if hasComponent(n, role) {
			r.then(host, string(role)+"."+host, action.RestartComponent{Role: role})
		}
	}
	r.then(host, apiServerSubject(n), action.EnableComponent{Role: cluster.RoleAPIServer})
	if memberServes {
		r.then(host, host, action.AwaitAPI{})
	}
	return Compose(TaskRepairNode, r.Config, r.Case, r.steps, warnings...)
}

// undo returns the actions that undo a. An interrupted node repair may have left static pods stopped,
// and a renewal servers, so their rollbacks start them.
func (p Plan) undo(a action.Action) []action.Action {
	if p.Task == TaskRepairNode || p.Task == TaskCertificates && p.Config.Profile().IssuesCertificates {
		switch a := a.(type) {
		case action.DisableComponent:
			return []action.Action{action.EnableComponent{Role: a.Role}}
		case action.StopMember:
			return []action.Action{action.StartMember{Member: a.Member}}
		}
	}
	return action.Undo(a)
}

// PreventsEmptyStart reports whether a node repair should edit a member's manifest so that it cannot
// start without data. The edit stops a running member, whose deleted files may be the only copy of
// the data, so a running member is edited only if the others have a quorum.
func PreventsEmptyStart(f cluster.Facts, d diagnose.Diagnosis, member string) bool {
	facts, _ := f.Member(member)
	stopped := facts.Process.OK && !facts.Process.Value.Running
	dispensable := d.HasQuorum() && !diagnose.QuorumNeeds(f, member)
	return !hasWAL(f, member) && (stopped || dispensable)
}

func hasWAL(f cluster.Facts, member string) bool {
	facts, _ := f.Member(member)
	return facts.Disk.Value.Log.OK
}

// emptyMemberWarning returns the warning for a member without a WAL, which depends on whether the
// repair writes its manifest.
func emptyMemberWarning(m cluster.Member, files []bundle.File) i18n.Text {
	if slices.ContainsFunc(files, func(f bundle.File) bool { return f.Path == m.Run.StaticPod && f.Link == "" }) {
		return i18n.New("warning.repair-node-down",
			"%s has no readable WAL. Its etcd manifest is written so that it cannot start without data; if etcd still runs there, it stops. Run `salvor recover` afterwards to add it again.", m.Name)
	}
	return i18n.New("warning.repair-node-empty",
		"%s has no readable WAL, and its etcd manifest is not changed. At its next start it can create an empty cluster, or vote without its data. Run `salvor recover` immediately afterwards.", m.Name)
}

// keepsData reports whether a member can start from its disk. One that runs on deleted files
// must not be stopped here: it may have the only copy of the data.
func keepsData(f cluster.Facts, d diagnose.Diagnosis, m cluster.Member) bool {
	facts, _ := f.Member(m.Name)
	isBad := slices.ContainsFunc(d.Members, func(s diagnose.MemberState) bool {
		return s.Name == m.Name && slices.Contains(statesToReplace(), s.State)
	})
	return !isBad && facts.Disk.Value.Log.OK && facts.Disk.Value.DB.OK
}

// startRepaired starts a member. If it runs, it is restarted only for new certificates.
// It reports whether the member is stopped first.
func (r *Rekeying) startRepaired(f cluster.Facts, m cluster.Member) (stopped bool) {
	facts, _ := f.Member(m.Name)
	newCertificates := slices.ContainsFunc(r.Stages[0][m.Host], func(file bundle.File) bool {
		return filepath.Dir(file.Path) == filepath.Dir(m.Certificates.Peer)
	})
	if facts.Process.Value.Running {
		if !newCertificates {
			return false
		}
		r.then(m.Host, m.Name, action.StopMember{Member: m.Name})
	}
	r.then(m.Host, m.Name, action.StartMember{Member: m.Name})
	return facts.Process.Value.Running
}

func quorumInterruptedWarning(member string) i18n.Text {
	return i18n.New("warning.repair-node-quorum",
		"etcd may lose its quorum while %[1]s restarts, because too few other members are known to be serving. The cluster then accepts no writes until %[1]s is back.", member)
}
