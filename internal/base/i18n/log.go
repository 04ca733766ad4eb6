package i18n

// logs are the words about the shipped log and the moments in it.
var logs = map[string]entry{
	"log.current": {"The log on target %[1]s is current.", "目标 %[1]s 上的日志是最新的。"},
	"log.behind":  {"The log on target %[1]s is %[2]s behind.", "目标 %[1]s 上的日志落后 %[2]s。"},
	"log.stopped": {
		"The log on target %[1]s has stopped: it is %[2]s behind. See what `salvor agent` logs.",
		"目标 %[1]s 上的日志已停止更新，落后 %[2]s。请查看 `salvor agent` 的输出。"},
	"log.absent": {"The log on target %[1]s has stopped.", "目标 %[1]s 上的日志已停止更新。"},
	"log.gap": {
		"The log on target %[1]s has a gap: what follows it needs a new backup. The agent makes one; so does `salvor backup`.",
		"目标 %[1]s 上的日志有缺口，其后的内容需要一份新备份才能使用。agent 会自动备份，也可执行 `salvor backup`。"},
	"log.unreadable": {
		"The log on target %[1]s cannot be replayed on the newest backup. Check that every agent has the same vault keys, then run `salvor backup`.",
		"目标 %[1]s 上的日志无法在最新的备份上重放。请确认所有 agent 使用相同的备份库密钥，然后执行 `salvor backup`。"},
	"log.checked":      {"The log on target %[1]s is readable from entry %[2]s to %[3]s.", "目标 %[1]s 上的第 %[2]s 至 %[3]s 条日志可以读取。"},
	"log.check-failed": {"The log on target %[1]s CANNOT BE REPLAYED: %[2]s", "目标 %[1]s 上的日志无法重放：%[2]s"},
	"log.check-advice": {
		"If these entries follow the newest backup, run `salvor backup`, so that a recovery does not need them.",
		"若这些日志位于最新的备份之后，请执行 `salvor backup`，这样恢复时就不再需要它们。"},
	"log.missing": {"Entries %[1]s to %[2]s are missing: %[3]s.", "缺少第 %[1]s 至 %[2]s 条日志：%[3]s。"},
	"log.why":     {"Reason: %[1]s", "原因：%[1]s"},

	"candidate.chosen.log": {
		"chosen: the newest backup with the log that was shipped after it; it is fetched, replayed and checked before anything changes",
		"已选：最新的备份加上其后归档的日志；改动任何东西之前，会先取回、重放并检查"},
	"candidate.has-more": {
		"not chosen, though it goes further than %[1]s: if it is the history that counts, take it with --source %[2]s",
		"未选，但它比 %[1]s 更新：若应以这段历史为准，请用 --source %[2]s"},
	"candidate.log-end": {
		"The shipped log ends at %[1]s. What was acknowledged after that is lost.",
		"归档日志止于 %[1]s，此后已确认的写入将丢失。"},
	"scenario.logs-gone": {
		"No member can start, but the db of %[1]s is intact and newer than every backup that was seen. Its log is gone, and all that was written after the db.",
		"没有成员能够启动，但 %[1]s 的 db 完好，且比找到的所有备份都新。它的日志已丢失，db 之后的写入也随之丢失。"},
	"scenario.backup-ahead": {
		"The quorum is lost for good, and a backup goes further than every surviving disk.",
		"仲裁已永久丢失，且有备份比所有幸存磁盘上的数据都新。"},
	"scenario.log-ahead": {
		"The quorum is lost for good, and the log in the vault goes further than every surviving disk.",
		"仲裁已永久丢失，且备份库中的日志比所有幸存磁盘上的都新。"},
	"warning.other-identity": {
		"This data is another cluster's (its kube-system UID differs). After the restore run `%[1]s`, or a later recovery will go back to the cluster that it replaces.",
		"这份数据属于另一个集群（kube-system UID 不同）。恢复后请运行 `%[1]s`，否则以后的恢复会回到被它取代的集群。"},
	"next.accept-cluster": {
		"Next: run `%[1]s`, so that later recoveries restore this cluster and not the one before it.",
		"下一步：运行 `%[1]s`，使以后的恢复还原这个集群，而不是之前的那个。"},
	"next.identity-recorded": {
		"%[1]s now records the cluster with the kube-system UID %[2]s, at revision %[3]s.",
		"%[1]s 现已记录 kube-system UID 为 %[2]s 的集群，revision 为 %[3]s。"},
	"next.identity-stale": {
		"Warning: the identity in salvor.yaml was not updated: %[1]s. `salvor init --new-cluster` tries again.",
		"警告：salvor.yaml 中的集群标识未更新：%[1]s。可用 `salvor init --new-cluster` 重试。"},
	"warning.rewind": {
		"The whole cluster goes back to this source, dated %[1]s: every write that the source does not contain is undone, in all namespaces. `salvor undelete` brings single objects back and undoes nothing.",
		"整个集群将回到此数据源（时间为 %[1]s）：所有命名空间中，数据源未包含的写入都会被撤销。若只需找回个别对象，请用 `salvor undelete`，它不会撤销任何写入。"},

	"timeline.reach":         {"Any moment from %[1]s to %[2]s %[3]s can be recovered.", "可恢复到 %[1]s 至 %[2]s（%[3]s）之间的任意时刻。"},
	"timeline.read":          {"Writes since %[2]s: %[1]s.", "自 %[2]s 起共有 %[1]s 次写入。"},
	"timeline.column.when":   {"when", "时间"},
	"timeline.column.before": {"revision before", "此前的 REVISION"},
	"timeline.column.what":   {"what", "事件"},
	"timeline.column.writes": {"writes", "写入次数"},
	"timeline.column.writer": {"resource (field manager)", "资源（字段管理器）"},

	"timeline.namespace-deleted": {"delete/%[1]s, with its objects: %[2]s", "delete/%[1]s，连同其中的 %[2]s 个对象"},
	"timeline.deleted":           {"delete/%[1]s", "delete/%[1]s（单个对象）"},
	"timeline.deleted-many":      {"delete/%[1]s and %[2]s more", "delete/%[1]s 及另外 %[2]s 个对象"},
	"timeline.range-deleted":     {"keys from %[1]s on deleted in etcd itself", "直接在 etcd 中删除了从 %[1]s 起的一批键"},
	"timeline.burst":             {"%[1]s writes in %[2]s, mostly %[3]s", "%[2]s 内写入 %[1]s 次，主要是 %[3]s"},

	"timeline.hidden": {"Smaller events that --all shows: %[1]s.", "另有 %[1]s 个较小的事件，加 --all 可查看。"},
	"timeline.none":   {"No deletion and no burst. --since looks further back.", "没有删除，也没有突发写入。用 --since 可查看更早的时段。"},
	"timeline.next": {
		"Bring objects back:    salvor undelete --from vault:newest@REVISION --all-in NAMESPACE\nPut the cluster back:  salvor recover --revision REVISION",
		"找回对象：salvor undelete --from vault:newest@REVISION --all-in NAMESPACE\n回退整个集群：salvor recover --revision REVISION"},
}
