package rules

import (
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for etcd versions.
const (
	VersionHazard  Code = "etcd-version-corrupts-data"
	VersionRace    Code = "etcd-version-defrag-race"
	VersionZombies Code = "etcd-version-revives-members"
	VersionsMixed  Code = "etcd-versions-mixed"
)

// versionRules detects etcd versions with known bugs, and mixed versions.
func versionRules() []rule {
	return []rule{
		{
			code: VersionHazard, severity: Warning, needs: []Need{NeedLive, NeedProcess},
			find: findVersionHazard, params: []string{"version"},
			title:      "etcd version with a data corruption bug",
			finding:    "{subject} runs etcd {version}. In this version members may hold different data after a crash.",
			repair:     "Compare the members' hashes, then upgrade to the latest patch release of the same minor version.",
			wrong:      "Killing members of this version under load.",
			versions:   "etcd 3.5.0 to 3.5.2 (crash under load), ≤3.5.5 (defragmentation)",
			references: []string{"etcd-io/etcd#13766", "etcd-io/etcd#14139"},
		},
		{
			code: VersionRace, severity: Info, needs: []Need{NeedLive},
			find: findVersionRace, params: []string{"version"},
			title:      "etcd version whose defragmentation may damage the db",
			finding:    "{subject} runs etcd {version}. In this version the db is damaged if the leader sends a snapshot during a defragmentation.",
			repair:     "Upgrade to 3.5.23, 3.6.5 or later. Until then do not defragment a member that is catching up.",
			wrong:      "Defragmenting a member that has just joined.",
			versions:   "etcd ≤3.4.37, 3.5.6 to 3.5.22, 3.6.0 to 3.6.4",
			references: []string{"etcd-io/etcd#20653"},
		},
		{
			code: VersionZombies, severity: Info, needs: []Need{NeedLive},
			find: findVersionsRevivingMembers, params: []string{"version"},
			title:      "etcd version that must not be upgraded to 3.6 directly",
			finding:    "{subject} runs etcd {version}. Upgrade to 3.5.26 or later before 3.6, or removed members come back.",
			repair:     "Upgrade to 3.5.26 or later first.",
			wrong:      "Upgrading to 3.6 directly.",
			versions:   "etcd 3.5.0 to 3.5.25 before an upgrade to 3.6",
			references: []string{"etcd-io/etcd#20793", "etcd-io/etcd#20967"},
		},
		{
			code: VersionsMixed, severity: Warning, needs: []Need{NeedLive},
			find: findVersionsMixed, params: []string{"versions"},
			title:   "Members run different minor versions",
			finding: "The members run different minor versions of etcd: {versions}.",
			repair:  "Finish the upgrade. Until then the cluster works at the lowest version.",
			wrong:   "Staying between two versions, or skipping a minor version.",
		},
	}
}

// findVersions finds running members with a version that matches. If includeStopped is true, it also
// checks the binaries of members that do not respond.
func findVersions(v view.Cluster, includeStopped bool, matches func(view.Version) bool) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		text := m.Facts.Live.Value.Version
		evidence := i18n.Textf("%s runs etcd %s", m.Config.Name, text)
		if p := m.Facts.Process; !m.Facts.Live.OK && p.OK && includeStopped {
			text = p.Value.Version
			evidence = i18n.Textf("the binary of %s is etcd %s", m.Config.Name, text)
		}
		if n, ok := view.ParseVersion(text); ok && matches(n) {
			out = append(out, occurrenceOf(m.Config.Name, []any{text}, evidence))
		}
	}
	return out
}

// findVersionHazard finds versions that can corrupt data in a crash. It includes stopped members, whose
// data must be compared once they serve again.
func findVersionHazard(v view.Cluster) []occurrence {
	return findVersions(v, true, func(n view.Version) bool { return n.Major == 3 && n.Minor == 5 && n.Patch <= 5 })
}

// findVersionRace finds versions that damage the db if the leader sends a snapshot during a
// defragmentation. Versions that findVersionHazard reports are left out.
func findVersionRace(v view.Cluster) []occurrence {
	return findVersions(v, false, func(n view.Version) bool {
		return n.Major == 3 && (n.Minor == 4 && n.Patch <= 37 || n.Minor == 5 && n.Patch > 5 && n.Patch <= 22 || n.Minor == 6 && n.Patch <= 4)
	})
}

// findVersionsRevivingMembers finds versions that can bring removed members back in an upgrade to 3.6.
func findVersionsRevivingMembers(v view.Cluster) []occurrence {
	return findVersions(v, false, func(n view.Version) bool { return n.Major == 3 && n.Minor == 5 && n.Patch > 5 && n.Patch <= 25 })
}

func findVersionsMixed(v view.Cluster) []occurrence {
	minors := map[int][]string{}
	for _, m := range v.Members {
		if l := m.Facts.Live; l.OK && v.SameLineage(m) {
			if n, ok := view.ParseVersion(l.Value.Version); ok {
				minors[n.Minor] = append(minors[n.Minor], m.Config.Name+" "+l.Value.Version)
			}
		}
	}
	if len(minors) < 2 {
		return nil
	}
	var lines []string
	for _, o := range slices.Sorted(maps.Keys(minors)) {
		lines = append(lines, strings.Join(minors[o], ", "))
	}
	return []occurrence{occurrenceOf("etcd", []any{strings.Join(lines, "; ")}, verbatim(lines)...)}
}
