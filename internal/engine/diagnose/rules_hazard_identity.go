package diagnose

import (
	"fmt"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of data that does not fit the machines.
const (
	HazardSystem     Code = "hazard-data-of-other-cluster"
	HazardEncryption Code = "hazard-encryption-key-missing"
	HazardNewer      Code = "hazard-data-of-newer-etcd"
	HazardEssentials Code = "hazard-essentials-missing"
)

// hazardIdentityRules are data of another cluster, key or version.
func hazardIdentityRules() []rule {
	return []rule{
		{
			code: HazardSystem, severity: Critical, needs: []Need{NeedHazards},
			hazard: hazardSystem, gives: []string{"uid", "others"},
			rate: rateSystem, passing: true,
			title: text{"Data belongs to another cluster", "数据属于另一个集群"},
			finding: text{
				"{subject}: its namespace kube-system has the uid {uid}, that of other data is {others}. It belongs to another cluster, or the cluster was built again since.",
				"{subject}：其中 kube-system 的 uid 为 {uid}，而其他数据中是 {others}。它属于另一个集群，或集群后来重建过。",
			},
			repair: text{
				"Look for a backup of this cluster. `salvor snapshot inspect` shows which cluster a file is of.",
				"找本集群的备份。`salvor snapshot inspect` 会显示文件属于哪个集群。",
			},
			wrong: text{
				"Restoring it because the names of the members fit.",
				"因为成员名称对得上就用它恢复。",
			},
		},
		{
			code: HazardEncryption, severity: Critical, needs: []Need{NeedHazards},
			hazard: hazardEncryption, gives: []string{"count", "key", "why"},
			passing: true,
			title:   text{"Encryption key for the data is missing", "缺少解密数据所需的密钥"},
			finding: text{
				"{subject}: {count} values are encrypted with {key}: {why}. After a restore no API server becomes ready.",
				"{subject}：{count} 个值用 {key} 加密：{why}。恢复后，没有 API server 能够就绪。",
			},
			repair: text{
				"Find the encryption configuration of that time (a backup of /etc/kubernetes) before you restore.",
				"恢复之前，先找到当时的加密配置（/etc/kubernetes 的备份）。",
			},
			wrong: text{
				"Restoring first: without the key these values cannot be read, ever.",
				"先恢复再说：没有密钥，这些值永远读不出来。",
			},
			references: []string{"rancher/rke#2559", "kubernetes/kubernetes#66844"},
		},
		{
			code: HazardNewer, severity: Critical, needs: []Need{NeedHazards},
			hazard: hazardNewer, gives: []string{"data", "oldest"},
			passing: true,
			title:   text{"Data was written by a newer etcd", "数据由更新版本的 etcd 写入"},
			finding: text{
				"{subject}: the data was written by etcd {data}, and the oldest member runs {oldest}: it refuses to start with this data.",
				"{subject}：数据由 etcd {data} 写入，而版本最低的成员是 {oldest}：它会拒绝用这份数据启动。",
			},
			repair: text{
				"Give the members that version of etcd (image or binary) before the data is restored.",
				"恢复数据之前，先让各成员使用该版本的 etcd（镜像或二进制）。",
			},
			wrong: text{
				"Changing version numbers in the db by hand.",
				"手工修改 db 中的版本号。",
			},
			references: []string{"kubernetes/kubernetes#65580"},
		},
		{
			code: HazardEssentials, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardNames(func(h cluster.Hazards) cluster.Names { return listed(h.Missing) }), gives: []string{"count", "names"},
			passing: true,
			title:   text{"Data lacks objects that every cluster has", "数据中缺少集群必有的对象"},
			finding: text{
				"{subject}: {count} objects that every cluster has are missing: {names}. It may be the snapshot of an empty cluster, or of another one.",
				"{subject}：缺少 {count} 个集群必有的对象：{names}。它可能是空集群或其他集群的快照。",
			},
			repair: text{
				"Look for another candidate; `salvor snapshot diff` compares them.",
				"找其他候选；可用 `salvor snapshot diff` 对比。",
			},
			wrong: text{
				"Restoring it because it is the newest.",
				"因为它最新就用它恢复。",
			},
		},
	}
}

// systems are the uids of the namespace kube-system, with who says so: the
// members' own data and the vault's backups of their cluster; sure is false
// where only the other snapshots can tell.
func (v view) systems() (uids map[string]string, sure bool) {
	uids = map[string]string{}
	for _, m := range v.members {
		if h := m.facts.Hazards; h.OK && h.Value.System != "" && v.sameLineage(m) {
			uids[h.Value.System] = m.cfg.Name
		}
	}
	for _, b := range v.facts.Backups.Value {
		if v.lineage.OK && b.ClusterID == v.lineage.Value.String() && b.KubeSystemUID != "" {
			uids[b.KubeSystemUID] = b.ID
		}
	}
	if len(uids) > 0 {
		return uids, true
	}
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			if s.Hazards.OK && s.Hazards.Value.System != "" {
				uids[s.Hazards.Value.System] = h.Name + ":" + s.Path
			}
		}
	}
	return uids, false
}

// hazardSystem tells data whose namespace kube-system has another uid than that
// of the members' own data: it is another cluster's.
func hazardSystem(v view, in []hazardous) []sighting {
	uids, sure := v.systems()
	var out []sighting
	for _, h := range in {
		if _, same := uids[h.hazards.System]; sure && same || h.hazards.System == "" {
			continue
		}
		var others []string
		for uid, who := range uids {
			if uid != h.hazards.System {
				others = append(others, uid+" ("+who+")")
			}
		}
		sort.Strings(others)
		if len(others) > 0 {
			out = append(out, sighting{h.subject, []any{h.hazards.System, strings.Join(others, ", ")},
				[]string{fmt.Sprintf("kube-system of this data has uid %s, that of others %s", h.hazards.System, strings.Join(others, ", "))}})
		}
	}
	return out
}

// rateSystem is sure only where the members themselves, or backups of their
// cluster, tell which uid is theirs.
func rateSystem(v view, _ sighting) (Confidence, []string) {
	if _, sure := v.systems(); !sure {
		return Possible, []string{"only the snapshots differ from one another: which of them is this cluster's is not known"}
	}
	return Certain, nil
}

// hazardEncryption tells values whose key is certainly not in the encryption
// configuration at hand, or does not open them.
func hazardEncryption(_ view, in []hazardous) []sighting {
	var out []sighting
	for _, h := range in {
		for _, e := range h.hazards.Encrypted {
			if e.Configured.OK && !e.Configured.Value || e.Opened.OK && !e.Opened.Value {
				why := "no such key is configured"
				if e.Opened.OK && !e.Opened.Value {
					why = "the configured key of that name does not open them: " + e.Opened.Why
				}
				out = append(out, sighting{h.subject, []any{e.Values, e.Provider + "/" + e.Key, why}, []string{fmt.Sprintf("%s: encrypted with %s/%s: %s", e.Example, e.Provider, e.Key, why)}})
				break
			}
		}
	}
	return out
}

// hazardNewer tells data that a newer etcd wrote than the members would run:
// they refuse it.
func hazardNewer(v view, in []hazardous) []sighting {
	var versions []string
	for _, m := range v.members {
		versions = append(versions, m.facts.Process.Value.Version, m.facts.Live.Value.Version)
	}
	has := cluster.OldestMinor(versions...)
	var out []sighting
	for _, h := range in {
		wrote := h.db.Value.RecordedBy()
		if has == "" || wrote == "" || wrote == has || cluster.OldestMinor(has, wrote) != has {
			continue
		}
		out = append(out, sighting{h.subject, []any{wrote, has}, []string{fmt.Sprintf("the data belongs to etcd %s; the oldest of the members is %s", wrote, has)}})
	}
	return out
}
