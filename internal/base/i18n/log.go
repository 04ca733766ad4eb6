package i18n

// logs holds the messages about the shipped log and point-in-time recovery.
var logs = map[string]entry{
	"log.current": {"The shipped log on target %[1]s is up to date.", "存储目标 %[1]s 上的归档日志是最新的。"},
	"log.behind":  {"The shipped log on target %[1]s is %[2]s behind.", "存储目标 %[1]s 上的归档日志落后 %[2]s。"},
	"log.stopped": {
		"Log shipping to target %[1]s has stopped and is %[2]s behind. Check the logs of `salvor agent`.",
		"存储目标 %[1]s 上的归档日志已停止更新，落后 %[2]s。请查看 `salvor agent` 的输出。"},
	"log.absent": {"Log shipping to target %[1]s has stopped.", "存储目标 %[1]s 上的归档日志已停止更新。"},
	"log.gap": {
		"The shipped log on target %[1]s has a gap, so later entries are unusable until the next backup. The agent takes one automatically, or run `salvor backup`.",
		"存储目标 %[1]s 上的归档日志有缺口，其后的内容需要一份新备份才能使用。agent 会自动备份，也可执行 `salvor backup`。"},
	"log.unreadable": {
		"The shipped log on target %[1]s cannot be replayed on the newest backup. Check that every agent has the same vault keys, then run `salvor backup`.",
		"存储目标 %[1]s 上的归档日志无法在最新的备份上重放。请确认所有 agent 使用相同的备份库密钥，然后执行 `salvor backup`。"},
	"log.checked":      {"The shipped log on target %[1]s is readable from entry %[2]s to %[3]s.", "存储目标 %[1]s 上的第 %[2]s 至 %[3]s 条日志可以读取。"},
	"log.check-failed": {"The shipped log on target %[1]s CANNOT BE REPLAYED: %[2]s", "存储目标 %[1]s 上的归档日志无法重放：%[2]s"},
	"log.check-advice": {
		"If these entries follow the newest backup, run `salvor backup`, so that a recovery does not need them.",
		"若这些日志位于最新的备份之后，请执行 `salvor backup`，这样恢复时就不再需要它们。"},
	"log.missing": {"Entries %[1]s to %[2]s are missing: %[3]s.", "缺少第 %[1]s 至 %[2]s 条日志：%[3]s。"},
	"log.why":     {"Reason: %[1]s", "原因：%[1]s"},

	"candidate.chosen.log": {
		"chosen: the newest backup plus the log shipped after it; both are fetched, replayed and checked before anything changes",
		"已选：最新的备份加上其后归档的日志；改动任何东西之前，会先取回、重放并检查"},
	"candidate.has-more": {
		"not chosen, although it is newer than %[1]s. To keep this history instead, use --source %[2]s",
		"未选，但它比 %[1]s 更新：若应以这段历史为准，请用 --source %[2]s"},
	"candidate.log-end": {
		"The shipped log ends at %[1]s. Writes acknowledged after that are lost.",
		"归档日志止于 %[1]s，此后已确认的写入将丢失。"},
	"scenario.logs-gone": {
		"No member can start, but the db of %[1]s is intact and newer than every backup found. Its WAL is missing, so writes that had not reached the db are lost.",
		"没有成员能够启动，但 %[1]s 的 db 完好，且比找到的所有备份都新。它的 WAL 已丢失，尚未写入 db 的内容也随之丢失。"},
	"scenario.backup-ahead": {
		"etcd has permanently lost quorum, and a backup is newer than every surviving disk.",
		"quorum 已永久丢失，且有备份比所有幸存磁盘上的数据都新。"},
	"scenario.log-ahead": {
		"etcd has permanently lost quorum, and the shipped log in the vault is newer than every surviving disk.",
		"quorum 已永久丢失，且备份库中的归档日志比所有幸存磁盘上的数据都新。"},
	"warning.other-identity": {
		"This data belongs to another cluster (its kube-system UID differs). After the restore, run `%[1]s`; otherwise a later recovery will return to the cluster that this one replaces.",
		"这份数据属于另一个集群（kube-system UID 不同）。恢复后请运行 `%[1]s`，否则以后的恢复会回到被它取代的集群。"},
	"next.accept-cluster": {
		"Next: run `%[1]s`, so that later recoveries restore this cluster and not the previous one.",
		"下一步：运行 `%[1]s`，使以后的恢复还原这个集群，而不是之前的那个。"},
	"next.identity-recorded": {
		"%[1]s now records the cluster with the kube-system UID %[2]s, at revision %[3]s.",
		"%[1]s 现已记录 kube-system UID 为 %[2]s 的集群，revision 为 %[3]s。"},
	"next.identity-stale": {
		"Warning: the identity in salvor.yaml was not updated: %[1]s. Run `salvor init --new-cluster` to retry.",
		"警告：salvor.yaml 中的集群标识未更新：%[1]s。可用 `salvor init --new-cluster` 重试。"},
	"warning.rewind": {
		"The whole cluster will be rewound to this source, dated %[1]s. Every write that the source does not contain is undone, in all namespaces. To restore individual objects without undoing anything, use `salvor undelete`.",
		"整个集群将回到此数据源（时间为 %[1]s）：所有命名空间中，数据源未包含的写入都会被撤销。若只需找回个别对象，请用 `salvor undelete`，它不会撤销任何写入。"},

	"timeline.reach":         {"You can recover to any point in time from %[1]s to %[2]s %[3]s.", "可恢复到 %[1]s 至 %[2]s（%[3]s）之间的任意时刻。"},
	"timeline.read":          {"Writes since %[2]s: %[1]s.", "自 %[2]s 起共有 %[1]s 次写入。"},
	"timeline.column.when":   {"when", "时间"},
	"timeline.column.before": {"revision before", "此前的 REVISION"},
	"timeline.column.what":   {"event", "事件"},
	"timeline.column.writes": {"writes", "写入次数"},
	"timeline.column.writer": {"resource (field manager)", "资源（字段管理器）"},

	"timeline.namespace-deleted": {"delete/%[1]s, with its objects: %[2]s", "delete/%[1]s，连同其中的 %[2]s 个对象"},
	"timeline.deleted":           {"delete/%[1]s", "delete/%[1]s（单个对象）"},
	"timeline.deleted-many":      {"delete/%[1]s and %[2]s more", "delete/%[1]s 及另外 %[2]s 个对象"},
	"timeline.range-deleted":     {"key range starting at %[1]s deleted directly in etcd", "直接在 etcd 中删除了从 %[1]s 起的一批键"},
	"timeline.burst":             {"%[1]s writes in %[2]s, mostly %[3]s", "%[2]s 内写入 %[1]s 次，主要是 %[3]s"},

	"timeline.hidden": {"Smaller events hidden: %[1]s. Use --all to show them.", "另有 %[1]s 个较小的事件，加 --all 可查看。"},
	"timeline.none":   {"No deletions or write bursts were found. Use --since to search further back.", "没有删除，也没有突发写入。用 --since 可查看更早的时段。"},
	"timeline.next": {
		"Restore objects:     salvor undelete --source vault:newest@REVISION --all-in NAMESPACE\nRewind the cluster:  salvor recover --revision REVISION",
		"找回对象：salvor undelete --source vault:newest@REVISION --all-in NAMESPACE\n回退整个集群：salvor recover --revision REVISION"},
}
