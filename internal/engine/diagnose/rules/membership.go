package rules

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for incomplete or outdated membership changes.
const (
	VoterNotConfigured Code = "etcd-voter-not-configured"
	VoterUnstarted     Code = "etcd-voter-unstarted"
	MemberRemoved      Code = "etcd-member-removed"
	LearnerUnstarted   Code = "etcd-learner-unstarted"
	LearnerWaiting     Code = "etcd-learner-waiting"
)

// membershipRules detects voters that are not running, and members that cannot vote.
func membershipRules() []rule {
	return []rule{
		{
			code: VoterNotConfigured, severity: Warning, needs: []Need{NeedMembers, NeedDB},
			find: findUnconfiguredVoters, params: []string{"urls"},
			title:   "Voting member missing from salvor.yaml",
			finding: "{subject} ({urls}) votes in this cluster, but is not in salvor.yaml, so Salvor cannot observe it.",
			repair:  "Add it to salvor.yaml, or regenerate the file with `salvor setup init --force`.",
			wrong:   "Counting the quorum without it.",
		},
		{
			code: VoterUnstarted, severity: Warning, needs: []Need{NeedMembers, NeedDB},
			find: findUnstartedVoters, params: []string{"id", "quorum", "voters"},
			title:      "Voting member was added but never started",
			finding:    "{subject} was added as a voting member but has never started, so a quorum now needs {quorum} of {voters} {member|members}. Start its etcd, or remove it: `etcdctl member remove {id}`.",
			repair:     "If there is a quorum, `salvor recover` removes it, and you can add it again as a learner (`--learner`). Without a quorum, if the other members are intact, start its etcd with --initial-cluster-state=existing to supply the missing vote. Otherwise run `salvor recover`.",
			wrong:      "Replacing a member by adding the new one first; stopping or wiping another member before the new one has started.",
			messages:   []string{"unstarted", "etcdserver: re-configuration failed due to not enough started members", "etcdserver: unhealthy cluster"},
			references: []string{"etcd-io/etcd#3505", "etcd-io/etcd#7820"},
		},
		{
			code: MemberRemoved, severity: Critical, needs: []Need{NeedMembers, NeedDB, NeedStart},
			find: findRemovedMembers, params: []string{"id"},
			title:    "Member was removed from the cluster",
			finding:  "{subject} has the data of member {id}, which was removed from the cluster. That ID cannot be reused, so the member must join again.",
			repair:   "`salvor recover` moves its data aside and adds it back as a new member.",
			wrong:    "Restarting it repeatedly.",
			messages: []string{"the member has been permanently removed from the cluster", "rejected stream from remote peer because it was removed"},
		},
		{
			code: LearnerUnstarted, severity: Warning, needs: []Need{NeedMembers},
			find: findUnstartedLearners, params: []string{"id"},
			title:      "Learner was added but never started",
			finding:    "The learner {id} at {subject} has never started. Check its pod or unit.",
			repair:     "`salvor recover` removes that learner. Fix what keeps it from starting, then join the node again.",
			wrong:      "Running `kubeadm join` repeatedly: it fails with \"too many learner members\".",
			messages:   []string{"etcdserver: can only promote a learner member which is in sync with leader", "etcdserver: too many learner members in cluster"},
			references: []string{"kubernetes/kubeadm#3269"},
		},
		{
			code: LearnerWaiting, severity: Warning, needs: []Need{NeedLive},
			find:     findLearners,
			title:    "Learner not promoted yet",
			finding:  "{subject} is a learner: it has no vote until it is promoted.",
			repair:   "`salvor recover` promotes it as soon as it has caught up. Remove it if it never will.",
			wrong:    "Counting it as a voting member.",
			messages: []string{"etcdserver: rpc not supported for learner", "[-]non_learner failed: not supported for learner"},
		},
	}
}

func findUnconfiguredVoters(v view.Cluster) []occurrence {
	var out []occurrence
	for _, e := range v.Unconfigured {
		urls := strings.Join(e.PeerURLs, ",")
		out = append(out, occurrenceOf(view.EntryNames(e)[0], []any{urls}, i18n.Textf("member %s (%s) is a voter but is not in salvor.yaml", e.ID, urls)))
	}
	return out
}

// findUnstartedVoters finds voters that were added but never started, and so have no name. They count
// toward the quorum size without ever voting.
func findUnstartedVoters(v view.Cluster) []occurrence {
	var out []occurrence
	for _, e := range v.MemberList {
		if !e.Learner && v.NeverStarted(e) {
			out = append(out, occurrenceOf(view.EntryNames(e)[0], []any{e.ID, v.Quorum, v.Voters},
				i18n.Textf("member %s (%s) is a voter without a name", e.ID, strings.Join(e.PeerURLs, ","))))
		}
	}
	return out
}

func findRemovedMembers(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.InState(cluster.StateRemoved) {
		id := m.ID()
		out = append(out, occurrenceOf(m.Config.Name, []any{id.Value}, i18n.Textf("member %s is no longer in the member list", id.Value)))
	}
	return out
}

// findUnstartedLearners finds learners that were added but never started, and so have no name.
func findUnstartedLearners(v view.Cluster) []occurrence {
	var out []occurrence
	for _, e := range v.MemberList {
		if e.Learner && v.NeverStarted(e) {
			urls := strings.Join(e.PeerURLs, ",")
			out = append(out, occurrenceOf(urls, []any{e.ID}, i18n.Textf("member %s (%s) is a learner without a name", e.ID, urls)))
		}
	}
	return out
}

func findLearners(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.InState(cluster.StateLearner) {
		out = append(out, occurrenceOf(m.Config.Name, nil, i18n.Textf("member %s has no vote", m.ID().Value)))
	}
	return out
}
