package rules

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for intact data dirs that their member must not be started on.
const (
	DirOfOtherMember Code = "etcd-data-dir-of-other-member"
	RestoredBeside   Code = "etcd-restored-beside-others"
	VersionSkipped   Code = "etcd-version-skipped"
)

// unfitRules detects intact data dirs that their member must not be started on.
func unfitRules() []rule {
	return []rule{
		{
			code: DirOfOtherMember, severity: Critical, needs: []Need{NeedDisk},
			find: findStartBlocker(view.OwnedByOther), params: []string{"owner"},
			title:   "Member has another member's data dir",
			finding: "{subject} has the data dir of {owner}: it was copied, or the disks were mixed up. A data dir holds its member's ID, so {subject} cannot join as itself with this one.",
			repair:  "Keep it stopped. `salvor recover` replaces the member, or rebuilds all members from the disk that has the most writes.",
			wrong:   "Copying the last data dir to the other hosts to get a quorum.",
		},
		{
			code: RestoredBeside, severity: Critical, needs: []Need{NeedDisk, NeedLog},
			find: findStartBlocker(view.RestoredBesideOthers), params: []string{"other"}, rate: rateRestoredBeside,
			title:   "Member was restored from a snapshot that the others may not share",
			finding: "{subject} was restored from a snapshot under the cluster's own ID, and {other} has continued without it. If it is started, the others' raft log is replayed onto the snapshot. Unless they started from the same snapshot, it holds different data from then on.",
			repair:  "Keep it stopped. `salvor recover` adds it back with the others' data.",
			wrong:   "Repairing a single member with a snapshot.",
		},
		{
			code: VersionSkipped, severity: Critical, needs: []Need{NeedDisk, NeedDB, NeedProcess},
			find: findStartBlocker(view.BinaryTooNew), params: []string{"versions"},
			title:    "etcd was upgraded past a minor version",
			finding:  "{subject} must not be started on its data: the upgrade ({versions}) skips a minor version.",
			repair:   "Put the old etcd back and upgrade one minor version at a time, or let `salvor recover` rebuild the members for the new one.",
			wrong:    "Emptying the data dir so that etcd starts.",
			messages: []string{"unmarshal should never fail (proto: cannot parse invalid wire-format data)"},
		},
	}
}

func findStartBlocker(reason view.BlockerReason) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		var out []occurrence
		for _, m := range v.Members {
			if m.StartBlocker.Reason == reason {
				out = append(out, occurrenceOf(m.Config.Name, []any{m.StartBlocker.Detail}, m.StartBlocker.Evidence))
			}
		}
		return out
	}
}

// rateRestoredBeside lowers the confidence if the other member, named by the first arg, was restored too.
func rateRestoredBeside(v view.Cluster, s occurrence) (Confidence, []i18n.Text) {
	for _, o := range v.Members {
		if o.Config.Name == s.args[0] && o.Facts.Disk.Value.Log.Value.Restored > 0 {
			return Possible, []i18n.Text{i18n.Textf("%s was restored too, and it is unknown from which snapshot; joining again is safe either way", o.Config.Name)}
		}
	}
	return Certain, nil
}
