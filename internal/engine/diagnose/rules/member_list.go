package rules

import (
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for inconsistent member lists.
const (
	PeerURLDrift    Code = "etcd-peer-url-drift"
	MembersDisagree Code = "etcd-members-disagree"
)

// memberListRules detects member lists that differ from salvor.yaml or from each other.
func memberListRules() []rule {
	return []rule{
		{
			code: PeerURLDrift, severity: Warning, needs: []Need{NeedMembers, NeedDB},
			causes: []Code{SingleMemberBoot, RestoredAlone, DirOfOtherMember},
			find:   findPeerURLDrift, params: []string{"listed", "configured"},
			title:    "Member's peer URL differs from salvor.yaml",
			finding:  "{subject}: the member list has {listed}, but salvor.yaml has {configured}. The member list takes precedence, because etcd ignores the flags once it has a WAL.",
			repair:   "If the member's flags agree with salvor.yaml, `salvor recover` updates the member list. Otherwise correct `peerURLs` in salvor.yaml.",
			wrong:    "Changing only the flags.",
			messages: []string{"PeerURLs: no match found for existing member", "member count is unequal"},
		},
		{
			code: MembersDisagree, severity: Critical, needs: []Need{NeedMembers, NeedLive},
			causes: []Code{HistoryRewound, DataLeftBehind, SingleMemberBoot, RestoredAlone, MemberRemoved},
			find:   findDisagreement, params: []string{"what"},
			title:   "Responding members do not form one cluster",
			finding: "The responding members do not form the single cluster that salvor.yaml describes: {what}.",
			repair:  "Check clientURLs and dataDir in salvor.yaml first, then the member that differs.",
			wrong:   "Writing while there are two leaders.",
		},
	}
}

// findPeerURLDrift finds members whose peer URLs in the member list differ from the configuration.
func findPeerURLDrift(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		if !v.SameLineage(m) {
			continue
		}
		for _, e := range v.MemberList {
			if id := m.ID(); id.OK && e.ID == id.Value && len(e.PeerURLs) > 0 && !cluster.SharesURL(e.PeerURLs, m.Config.PeerURLs) {
				out = append(out, occurrenceOf(m.Config.Name, []any{strings.Join(e.PeerURLs, ","), strings.Join(m.Config.PeerURLs, ",")},
					i18n.Textf("the member list has %v, but salvor.yaml has %v", e.PeerURLs, m.Config.PeerURLs)))
			}
		}
	}
	return out
}

// findDisagreement reports that the responding members do not form the cluster in salvor.yaml. They
// have different leaders or member lists, one member responds under two names, or a member reports a
// different ID than the one on its disk.
func findDisagreement(v view.Cluster) []occurrence {
	s := occurrence{subject: "etcd"}
	leaders, lists, ids := map[uint64]cluster.ID{}, map[string]bool{}, map[cluster.ID]string{}
	for _, m := range v.Members {
		if !m.Facts.Live.OK || !v.SameLineage(m) {
			continue
		}
		l := m.Facts.Live.Value
		// Different leaders in different terms only mean that there was an election in between.
		if other, seen := leaders[l.Term]; seen && l.Leader != 0 && other != l.Leader {
			s.evidence = append(s.evidence, i18n.Textf("both %s and %s are reported as the leader of term %d", other, l.Leader, l.Term))
		} else if l.Leader != 0 {
			leaders[l.Term] = l.Leader
		}
		if l.Members.OK {
			lists[sortedMemberIDs(l.Members.Value)] = true
		}
		if other, twice := ids[l.MemberID]; twice {
			s.evidence = append(s.evidence, i18n.Textf("%s and %s both lead to member %s", other, m.Config.Name, l.MemberID))
		}
		ids[l.MemberID] = m.Config.Name
		if d := m.Facts.Disk; d.OK && d.Value.MemberID.OK && d.Value.MemberID.Value != l.MemberID {
			s.evidence = append(s.evidence, i18n.Textf("%s responds as member %s, but its data dir belongs to %s", m.Config.Name, l.MemberID, d.Value.MemberID.Value))
		}
	}
	if len(lists) > 1 {
		s.evidence = append(s.evidence, i18n.Textf("the members have %d different member lists", len(lists)))
	}
	if len(s.evidence) == 0 {
		return nil
	}
	slices.SortFunc(s.evidence, compareTexts)
	s.args = []any{i18n.Join(s.evidence, "; ")}
	return []occurrence{s}
}

func sortedMemberIDs(list []cluster.MemberEntry) string {
	var ids []string
	for _, e := range list {
		ids = append(ids, e.ID.String())
	}
	sort.Strings(ids)
	return strings.Join(ids, ",")
}
