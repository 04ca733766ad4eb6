package diagnose

import (
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of what the newest backup has and the API has not.
const (
	DefinitionDeleted Code = "crd-deleted"
	NamespaceDeleted  Code = "namespace-deleted"
)

// deletedRules are what the newest backup has and the API has not.
func deletedRules() []rule {
	return []rule{
		{
			code: DefinitionDeleted, severity: Info, needs: []Need{NeedObjects, NeedSnapshots, NeedHazards},
			causes: []Code{RestoredAlone, SingleMemberBoot, HistoryRewound, OtherLife, Diverged},
			find:   findDeleted(definitionList()), gives: []string{"count", "names", "backup", "written"},
			rate: rateDeleted, passing: true,
			title: text{"CustomResourceDefinition in the newest backup is missing in the cluster", "最新备份中的 CRD 在集群里已不存在"},
			finding: text{
				"{count} CustomResourceDefinitions in the backup {backup} (written {written}) are no longer in the API: {names}. All their custom resources are gone, too. That may be intended.",
				"备份 {backup}（写于 {written}）中有 {count} 个 CRD 在 API 中已不存在：{names}。它们的所有自定义资源也一起没了。也可能是有意删除的。",
			},
			repair: text{
				"First stop the operators of these kinds and what deploys them (GitOps). Copy the backup to the machine with salvor.yaml: the next ones will lack what is gone. There, while the cluster runs, `salvor undelete PLURAL.GROUP --from FILE` brings back all resources of a kind, with its definition; it shows first what it would do, and `salvor rollback` takes it back. Status is not brought back: `salvor browse FILE` shows it to whoever needs it. Compare the resources with what really exists, then start the operator. A definition that was created and deleted after that backup is not seen, nor is one that was created again under the same name.",
				"先停掉这些类型的 operator，以及部署它们的工具（GitOps）。把备份复制到 salvor.yaml 所在的机器：以后的备份里不会再有已删除的内容。然后在集群照常运行的情况下，在那里执行 `salvor undelete 复数名.GROUP --from 文件`，恢复该类型的全部资源及其 CRD；它会先显示将要做什么，`salvor rollback` 可以撤销。status 不会恢复，需要时用 `salvor browse 文件` 查看。与实际存在的资源核对之后，再启动 operator。备份之后创建又删除的 CRD 看不到，以同名重建的也看不到。",
			},
			wrong: text{
				"Restoring the whole cluster: everything that was written since the backup is lost. Installing the operator again, or leaving it running, before the resources are back: it may delete real databases, machines and volumes for which it finds no resource, or one that is being deleted. Putting the stored bytes back with etcdctl: if they contain a deletionTimestamp, the deletion continues.",
				"恢复整个集群：备份之后的写入全部丢失。资源恢复之前就重装 operator 或让它继续运行：它可能把找不到对应资源、或资源正在删除的真实数据库、机器、卷删掉。用 etcdctl 写回原始字节：如果其中有 deletionTimestamp，删除会继续进行。",
			},
			messages:   []string{"the server could not find the requested resource", "no matches for kind", "error: the server doesn't have a resource type"},
			references: []string{"crossplane-contrib/provider-azure#215"},
		},
		{
			code: NamespaceDeleted, severity: Info, needs: []Need{NeedObjects, NeedSnapshots, NeedHazards},
			causes: []Code{RestoredAlone, SingleMemberBoot, HistoryRewound, OtherLife, Diverged},
			find:   findDeleted(namespaceList()), gives: []string{"count", "names", "backup", "written"},
			rate: rateDeleted, passing: true,
			title: text{"Namespace in the newest backup is missing in the cluster", "最新备份中的命名空间在集群里已不存在"},
			finding: text{
				"{count} namespaces in the backup {backup} (written {written}) are no longer in the API: {names}. That may be intended.",
				"备份 {backup}（写于 {written}）中有 {count} 个命名空间在 API 中已不存在：{names}。也可能是有意删除的。",
			},
			repair: text{
				"If it was deleted minutes ago: `salvor undelete --all-in NAMESPACE`. Otherwise copy the backup to the machine with salvor.yaml (the next ones will lack what is gone), and there, while the cluster runs: `salvor undelete --all-in NAMESPACE --from FILE`. Either shows first what it would do, and `salvor rollback` takes it back. Only what is in a backup can be missed: a namespace that was created and deleted after it is not seen, nor is one that was created again under the same name.",
				"如果是几分钟前删除的：`salvor undelete --all-in 命名空间`。否则把备份复制到 salvor.yaml 所在的机器（以后的备份里不会再有已删除的内容），然后在集群照常运行的情况下，在那里执行 `salvor undelete --all-in 命名空间 --from 文件`。两者都会先显示将要做什么，`salvor rollback` 可以撤销。只有备份里有的才能发现缺失：备份之后创建又删除的命名空间看不到，以同名重建的也看不到。",
			},
			wrong: text{
				"Restoring the whole cluster for one namespace: everything that was written since the backup is lost, volumes and addresses go back in time, and every API server and kubelet has to be restarted. Putting the stored bytes back with etcdctl: the owners have other uids by now, so the garbage collector deletes the objects again.",
				"为一个命名空间恢复整个集群：备份之后的写入全部丢失，卷和地址也退回到过去，所有 API server 和 kubelet 都得重启。用 etcdctl 写回原始字节：属主的 uid 已经变了，垃圾回收会再次删除这些对象。",
			},
			messages: []string{"namespaces \"shop\" not found"},
		},
	}
}

// list picks one list of names out of a backup's objects, and out of what an API
// server says.
type list struct {
	kept func(cluster.Hazards) cluster.Known[[]string]
	has  func(cluster.APIObjects) cluster.Known[[]string]
	what string
}

func namespaceList() list {
	return list{func(h cluster.Hazards) cluster.Known[[]string] { return h.Namespaces },
		func(o cluster.APIObjects) cluster.Known[[]string] { return o.Namespaces }, "namespace"}
}

func definitionList() list {
	return list{func(h cluster.Hazards) cluster.Known[[]string] { return h.Definitions },
		func(o cluster.APIObjects) cluster.Known[[]string] { return o.Definitions }, "custom resource definition"}
}

// deleted are the names that the newest backup has and no API server.
func (v view) deleted(l list) (names []string, from backup, asked string) {
	from, ok := v.lastBackup()
	if !ok || !l.kept(from.Hazards.Value).OK {
		return nil, backup{}, ""
	}
	have := map[string]bool{}
	for _, o := range v.objects() {
		if told := l.has(o.APIObjects); told.OK && o.System.OK {
			asked = o.URL
			for _, name := range told.Value {
				have[name] = true
			}
		}
	}
	if asked == "" {
		return nil, backup{}, ""
	}
	for _, name := range l.kept(from.Hazards.Value).Value {
		if !have[name] {
			names = append(names, name)
		}
	}
	return names, from, asked
}

// findDeleted finds what the newest backup of this very cluster has and the API
// has not.
func findDeleted(l list) func(view) []sighting {
	return func(v view) []sighting {
		names, from, asked := v.deleted(l)
		if len(names) == 0 {
			return nil
		}
		s := sighting{subject: "kubernetes", args: []any{len(names), some(names), from.id(), stamp(from.Modified)}}
		for _, name := range names[:min(len(names), cluster.MaxHazardNames)] {
			s.evidence = append(s.evidence, fmt.Sprintf("%s, revision %d, has the %s %s; %s has not", from.id(), from.DB.Value.Revision, l.what, name, asked))
		}
		return []sighting{s}
	}
}

// rateDeleted: nothing tells a deletion that was wanted from one that was not.
func rateDeleted(v view, _ sighting) (Confidence, []string) {
	against := []string{"it may have been deleted on purpose"}
	if b, ok := v.lastBackup(); ok {
		if age := v.facts.At.Sub(b.Modified).Round(time.Minute); age > v.promised() {
			against = append(against, fmt.Sprintf("the backup is %s old: much may have been deleted since", age))
		}
	}
	if v.facts.Config.Vault != nil && !v.facts.Backups.OK {
		against = append(against, "the vault was not asked: it may hold a newer backup, made after a deletion that was wanted")
	}
	return Possible, against
}

// extractable names what was deleted and nothing else explains, and the backup
// that has it.
func (v view) extractable(fs []Finding) (names []string, from backup, ok bool) {
	for _, f := range fs {
		l := namespaceList()
		switch {
		case len(f.CausedBy) > 0:
			continue
		case f.Code == DefinitionDeleted:
			l = definitionList()
		case f.Code != NamespaceDeleted:
			continue
		}
		more, b, _ := v.deleted(l)
		names, from, ok = append(names, more...), b, true
	}
	return names, from, ok
}
