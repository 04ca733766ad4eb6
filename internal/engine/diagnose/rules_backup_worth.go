package diagnose

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of backups that would be of less use than they seem.
const (
	BackupIncomplete  Code = "backup-incomplete"
	BackupNeverProven Code = "backup-never-proven"
	BackupSameDisk    Code = "backup-on-same-disk"
)

// backupWorthRules are backups that would be of less use than they seem.
func backupWorthRules() []rule {
	return []rule{
		{
			code: BackupIncomplete, severity: Warning, needs: []Need{NeedPlaces, NeedSnapshots},
			find: findBackupIncomplete, gives: []string{"missing"},
			title: text{"Backup lacks keys that a new control plane needs", "备份缺少重建控制面所需的密钥"},
			finding: text{
				"{subject}: the data is in the backup, but this is not: {missing}. On new machines the data could not be read, or nobody could log in.",
				"{subject}：数据有备份，但缺少：{missing}。在新机器上，数据将无法读取，或无人能够登录。",
			},
			repair: text{
				"Keep the CA keys, the ServiceAccount key and the encryption configuration with the snapshots, encrypted. `salvor backup` does so, and says what is missing.",
				"把各 CA 的私钥、ServiceAccount 密钥和加密配置与快照一起加密保存。`salvor backup` 会这样做，并指出缺少什么。",
			},
			wrong: text{
				"Finding out during the outage.",
				"故障当天才发现。",
			},
			messages:   []string{"bootstrap data already found and encrypted with different token"},
			references: []string{"rancher/rke2#6281", "k3s-io/k3s#8824", "kubernetes/kubeadm#2027"},
		},
		{
			code: BackupNeverProven, severity: Info, needs: []Need{NeedSnapshots, NeedVault},
			find: findNeverProven, gives: []string{"count"},
			rate: rateNeverProven, passing: true,
			title: text{"No backup has ever been test-restored", "备份从未做过恢复验证"},
			finding: text{
				"{count} backups look restorable (the newest: {subject}), but none has ever been restored as a test.",
				"有 {count} 份备份看起来可以恢复（最新：{subject}），但没有一份实际做过恢复验证。",
			},
			repair: text{
				"`salvor vault prove` restores the newest backup of the vault into a scratch folder, starts an etcd on it, checks keys and certificates against the data, and stores the signed result with the backup. The agent does so after each scheduled backup, unless backup.unproven is set. `salvor snapshot check FILE --level L4` starts an etcd on a snapshot file, too, but checks no keys and keeps no record. Now and then bring up a whole control plane on spare machines from a backup (`salvor vault put-back`, `salvor recover`).",
				"`salvor vault prove` 会把备份库中最新的一份恢复到临时目录，在上面启动 etcd，用数据核对密钥和证书，并把签名的结果与备份存放在一起。除非设置了 backup.unproven，agent 会在每次定时备份后自动执行。快照文件可用 `salvor snapshot check 文件 --level L4` 检查，同样会启动 etcd，但不核对密钥，也不保留记录。还应定期用备份在备用机器上重建整个控制面（`salvor vault put-back`、`salvor recover`）。",
			},
			wrong: text{
				"Taking a green job, a file's size or `etcdutl snapshot status` for a proof: it accepts a file that is truncated or has a flipped byte. Restoring for the first time during an outage, or on the running cluster.",
				"把任务成功、文件大小或 `etcdutl snapshot status` 当作验证：被截断或有字节出错的文件它也会通过。等到故障时、或在运行中的集群上才第一次恢复。",
			},
			references: []string{"etcd-io/etcd#18340"},
		},
		{
			code: BackupSameDisk, severity: Info, needs: []Need{NeedFileSystems},
			find: findBackupSameDisk, gives: []string{"snapshots", "data"},
			title: text{"Backups are on the same disk as the data", "备份与数据在同一块磁盘上"},
			finding: text{
				"{subject}: the snapshots in {snapshots} are on the same file system as the data dir {data}: one failure takes both.",
				"{subject}：{snapshots} 中的快照与数据目录 {data} 在同一文件系统上：坏了会一起丢失。",
			},
			repair: text{
				"Keep copies on another machine, and at another site.",
				"在另一台机器、另一个机房各保留一份副本。",
			},
			wrong: text{
				"Relying on them.",
				"把它们当成备份。",
			},
		},
	}
}

// findBackupIncomplete finds snapshots of a Kubernetes beside which the rest of
// a control plane is not kept, and backups of the vault that lack what they
// ought to hold: on bare machines their data would open to nobody.
func findBackupIncomplete(v view) []sighting {
	out := v.incompletePlaces()
	strange, told := v.strangeBackups(), map[string]bool{}
	for _, b := range v.facts.Backups.Value {
		lacks := strings.Join(b.Missing, "\n")
		if _, foreign := strange[b.ID]; len(b.Missing) == 0 || foreign || told[lacks] {
			continue // the newest of those that lack the same stands for them
		}
		told[lacks] = true
		s := sighting{vaultID(b), []any{some(b.Missing)}, nil}
		for _, m := range b.Missing {
			s.evidence = append(s.evidence, "its manifest says: "+m)
		}
		out = append(out, s)
	}
	return out
}

// incompletePlaces judges all places together: keys may lie in another folder
// than snapshots do. A vault keeps them by itself.
func (v view) incompletePlaces() []sighting {
	wanted := v.wantedParts()
	if v.facts.Config.Vault != nil || len(wanted) == 0 || !slices.ContainsFunc(v.backups(), v.soundBackup) {
		return nil
	}
	have, looked := map[string]bool{}, []string{}
	for _, p := range v.facts.Config.Snapshots {
		h, ok := v.facts.Host(p.Host)
		at := slices.IndexFunc(h.Node.Places, func(b cluster.BackupPlace) bool { return b.Path == p.Path })
		if !ok || !h.Reached.OK || at < 0 || !h.Node.Places[at].Parts.OK {
			return nil // perhaps it lies there
		}
		for _, part := range h.Node.Places[at].Parts.Value {
			have[part] = true
		}
		looked = append(looked, p.Host+":"+p.Path)
	}
	var lacks []string
	for _, p := range wanted {
		if !have[p] {
			lacks = append(lacks, p)
		}
	}
	if len(lacks) == 0 || len(looked) == 0 {
		return nil
	}
	return []sighting{{"snapshots", []any{strings.Join(lacks, ", ")}, []string{fmt.Sprintf("%s: snapshots that could be restored, and no %s", some(looked), strings.Join(lacks, ", no "))}}}
}

// wantedParts are what a control plane has beside its data, as far as it is
// seen on the machines.
func (v view) wantedParts() []string {
	wanted := map[string]bool{}
	for _, k := range v.kubes() {
		for _, f := range k.facts.Identity {
			switch {
			case !f.Digest.OK:
			case f.Name == "ca":
				wanted[cluster.PartCA] = true
			case f.Name == "etcd-ca":
				wanted[cluster.PartEtcdCA] = true
			case f.Name == "service-account-private":
				wanted[cluster.PartAccounts] = true
			}
		}
		if e := k.facts.Encrypt; e.OK && slices.ContainsFunc(e.Value.Keys, func(key string) bool { return key != "identity" }) {
			wanted[cluster.PartEncryption] = true
		}
	}
	var out []string
	for p := range wanted {
		out = append(out, p)
	}
	sort.Strings(out)
	return out
}

// findNeverProven finds backups that could be restored as far as they can be
// read, of which none was ever restored to prove it. A vault keeps its proofs,
// and they count for a file of the same bytes; a snapshot file by itself has
// none. While nothing is known of a vault, or of a part of it, a proof may lie
// there.
func findNeverProven(v view) []sighting {
	if _, silent := v.silence(); silent || v.facts.Config.Vault != nil && !v.facts.Backups.OK {
		return nil
	}
	strange := v.strangeBackups()
	for _, b := range v.facts.Backups.Value {
		if _, foreign := strange[b.ID]; !foreign && !b.Proven.IsZero() && !b.Failed && !b.Untrusted {
			return nil
		}
	}
	var usable []Candidate
	for _, c := range v.kept(v.highest()) {
		if c.Integrity != Unusable {
			usable = append(usable, c)
		}
	}
	if len(usable) == 0 {
		return nil
	}
	s := sighting{subject: usable[0].ID, args: []any{len(usable)}}
	for _, c := range usable[:min(len(usable), cluster.MaxHazardNames)] {
		why := "a file has no record of a proof"
		if c.Kind == FromVault {
			why = "no proof lies beside it"
		}
		s.evidence = append(s.evidence, fmt.Sprintf("%s: %s", c.ID, why))
	}
	return []sighting{s}
}

// rateNeverProven: what was tried without a vault leaves no trace.
func rateNeverProven(v view, _ sighting) (Confidence, []string) {
	for _, b := range v.backups() {
		if v.soundBackup(b) {
			return Possible, []string{"a restore that was tried by hand leaves nothing that Salvor could read"}
		}
	}
	return Certain, nil
}

// shut tells a place of snapshots that could not be read: of one that is absent,
// the folder above it says nothing.
func shut(h cluster.HostFacts, path string) bool {
	return slices.ContainsFunc(h.Node.Places, func(p cluster.BackupPlace) bool { return p.Path == path && !p.Files.OK })
}

// findBackupSameDisk finds snapshots on the file system of a data dir: they
// are lost with it.
func findBackupSameDisk(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		devices := map[uint64]string{}
		for _, f := range h.Node.FileSystems {
			if f.OK && f.Value.Role == "etcd-data" && f.Value.Device != 0 {
				devices[f.Value.Device] = f.Value.For
			}
		}
		for _, f := range h.Node.FileSystems {
			if data, same := devices[f.Value.Device]; f.OK && f.Value.Role == "snapshots" && same && !shut(h, f.Value.For) {
				out = append(out, sighting{h.Name, []any{f.Value.For, data}, []string{fmt.Sprintf("%s and %s lie on one file system (%s)", f.Value.For, data, f.Value.Path)}})
				break
			}
		}
	}
	return out
}
