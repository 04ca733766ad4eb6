package rules

import (
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for data that does not match the hosts.
const (
	HazardOtherCluster Code = "hazard-data-of-other-cluster"
	HazardEncryption   Code = "hazard-encryption-key-missing"
	HazardNewer        Code = "hazard-data-of-newer-etcd"
	HazardEssentials   Code = "hazard-essentials-missing"
)

// hazardIdentityRules detects data from another cluster, encryption key or etcd version.
func hazardIdentityRules() []rule {
	return []rule{
		{
			code: HazardOtherCluster, severity: Critical, needs: []Need{NeedHazards},
			hazard: hazardOtherCluster, params: []string{"uid", "others"},
			rate: rateOtherCluster, transient: true,
			title:   "Data belongs to another cluster",
			finding: "{subject}: its kube-system namespace has the UID {uid}, but other data has {others}. It belongs to another cluster, or the cluster has been recreated since.",
			repair:  "Look for a backup of this cluster. `salvor snapshot inspect` shows which cluster a file belongs to.",
			wrong:   "Restoring it because the member names match.",
		},
		{
			code: HazardEncryption, severity: Critical, needs: []Need{NeedHazards},
			hazard: hazardEncryption, params: []string{"count", "key", "why"},
			transient:  true,
			title:      "Encryption key for the data is missing",
			finding:    "{subject}: {count} {value is|values are} encrypted with {key}: {why}. After a restore no API server becomes ready.",
			repair:     "Find the encryption configuration from the time of the backup (in a copy of /etc/kubernetes) before you restore.",
			wrong:      "Restoring first: without the key these values can never be read.",
			references: []string{"rancher/rke#2559", "kubernetes/kubernetes#66844"},
		},
		{
			code: HazardNewer, severity: Critical, needs: []Need{NeedHazards},
			hazard: hazardNewer, params: []string{"data", "oldest"},
			transient:  true,
			title:      "Data was written by a newer etcd",
			finding:    "{subject}: the data was written by etcd {data}, but a member runs the older version {oldest}, which refuses to start with this data.",
			repair:     "Upgrade the members to that version of etcd (image or binary) before the data is restored.",
			wrong:      "Changing version numbers in the db by hand.",
			references: []string{"kubernetes/kubernetes#65580"},
		},
		{
			code: HazardEssentials, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return toNames(h.Missing) }), params: []string{"count", "names"},
			transient: true,
			title:     "Data lacks objects that every cluster has",
			finding:   "{subject}: {count} {object|objects} that every cluster has {is|are} missing: {names}. It may be the snapshot of an empty cluster, or of another one.",
			repair:    "Look for another candidate; `salvor snapshot diff` compares them.",
			wrong:     "Restoring it because it is the newest.",
		},
	}
}

// knownSystemUIDs maps the known kube-system UIDs to where they were seen. sure is true if they come
// from the members' own data or their vault backups, and false if only from snapshot files.
func knownSystemUIDs(v view.Cluster) (uids map[string]string, sure bool) {
	uids = map[string]string{}
	for _, m := range v.Members {
		if h := m.Facts.Hazards; h.OK && h.Value.System != "" && v.SameLineage(m) {
			uids[h.Value.System] = m.Config.Name
		}
	}
	for _, b := range v.Facts.Backups.Value {
		if v.Lineage.OK && b.ClusterID == v.Lineage.Value.String() && b.KubeSystemUID != "" {
			uids[b.KubeSystemUID] = b.ID
		}
	}
	if len(uids) > 0 {
		return uids, true
	}
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			if s.Hazards.OK && s.Hazards.Value.System != "" {
				uids[s.Hazards.Value.System] = h.Name + ":" + s.Path
			}
		}
	}
	return uids, false
}

// hazardOtherCluster finds data whose kube-system UID differs from that of the members' own data.
func hazardOtherCluster(v view.Cluster, data restoreData) []occurrence {
	uids, sure := knownSystemUIDs(v)
	if _, same := uids[data.hazards.System]; sure && same || data.hazards.System == "" {
		return nil
	}
	var others []string
	for uid, who := range uids {
		if uid != data.hazards.System {
			others = append(others, uid+" ("+who+")")
		}
	}
	sort.Strings(others)
	if len(others) > 0 {
		return data.report([]any{data.hazards.System, strings.Join(others, ", ")},
			i18n.Textf("kube-system has UID %s in this data, and %s in other data", data.hazards.System, strings.Join(others, ", ")))
	}
	return nil
}

// rateOtherCluster is certain only if the members or their backups show which UID is theirs.
func rateOtherCluster(v view.Cluster, _ occurrence) (Confidence, []i18n.Text) {
	if _, sure := knownSystemUIDs(v); !sure {
		return Possible, []i18n.Text{i18n.Textf("the snapshots differ from each other, but it is unknown which one belongs to this cluster")}
	}
	return Certain, nil
}

// hazardEncryption finds encrypted values whose key is missing from the current encryption
// configuration, or cannot decrypt them.
func hazardEncryption(_ view.Cluster, data restoreData) []occurrence {
	for _, e := range data.hazards.Encrypted {
		cannotDecrypt := e.Opened.OK && !e.Opened.Value
		if notConfigured := e.Configured.OK && !e.Configured.Value; notConfigured || cannotDecrypt {
			why := i18n.Textf("no such key is configured")
			if cannotDecrypt {
				why = i18n.Textf("the configured key with that name cannot decrypt them: %s", e.Opened.Explain())
			}
			return data.report([]any{e.Values, e.Provider + "/" + e.Key, why}, i18n.Textf("%s: encrypted with %s/%s: %s", e.Example, e.Provider, e.Key, why))
		}
	}
	return nil
}

// hazardNewer finds data that was written by a newer etcd than a member runs, which refuses it.
func hazardNewer(v view.Cluster, data restoreData) []occurrence {
	var versions []string
	for _, m := range v.Members {
		versions = append(versions, m.Facts.Process.Value.Version, m.Facts.Live.Value.Version)
	}
	oldestMember := cluster.OldestMinor(versions...)
	writtenBy := data.db.Value.EtcdMinorVersion()
	if oldestMember == "" || writtenBy == "" || writtenBy == oldestMember || cluster.OldestMinor(oldestMember, writtenBy) != oldestMember {
		return nil
	}
	return data.report([]any{writtenBy, oldestMember}, i18n.Textf("the data was written by etcd %s; the oldest version among the members is %s", writtenBy, oldestMember))
}
