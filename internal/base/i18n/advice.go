package i18n

// advice holds the recommended and the forbidden actions of a diagnosis, each with its reason.
var advice = map[string]entry{
	"allow.start-members.unresponsive": {
		"Restart the members that do not respond. This does not change any data.",
		"重启无应答的成员。不会改动任何数据。"},
	"allow.start-members": {
		"Start the stopped members. This does not change any data.",
		"启动已停止的成员。不会改动任何数据。"},
	"allow.join-anew": {
		"Continue without %[1]s: the files that start it are missing from its host. `salvor recover` removes it from the member list. To rejoin it, restore its files from another host (`salvor nodes repair HOST`) or from a backup (`salvor vault put-back`), then run `salvor recover` again.",
		"先不管 %[1]s：其主机上已没有能启动它的文件。`salvor recover` 会把它从成员列表移除；从其他节点（`salvor nodes repair HOST`）或备份（`salvor vault put-back`）恢复它的文件后，`salvor recover` 会让它重新加入。"},
	"allow.replace-member": {
		"Replace %[1]s: remove it from the member list, then add it back as a learner. The other members keep serving.",
		"替换 %[1]s：先从成员列表移除，再以 learner 加入。其余成员继续服务。"},
	"allow.rebuild-from-survivor": {
		"Rebuild the cluster from %[1]s, which has the most complete WAL (last entry: term %[2]s, index %[3]s).",
		"用 %[1]s 的 WAL 重建集群：它最全，止于 term %[2]s、index %[3]s。"},
	"allow.rebuild-from-survivor.db": {
		"Rebuild the cluster from the db of %[1]s, which has the highest revision (%[2]s).",
		"用 %[1]s 的 db 重建集群：它最新，已到 revision %[2]s。"},
	"allow.rebuild-from-survivor.incomplete-wal": {
		"Rebuild all members from %[1]s. Replacing one member is not safe: it may receive only the raft log, which lacks data because a WAL was deleted or replaced.",
		"用 %[1]s 的数据重建全部成员。只替换一个成员并不安全：新成员可能只收到 raft 日志，而 WAL 曾被删除或替换，日志中的数据不全。"},
	"allow.restore-snapshot.further": {
		"Or restore %[1]s, which has a higher revision (%[2]s): `salvor recover --source %[1]s`. It is the better source unless the cluster was restored or recreated after it was taken.",
		"或者使用 %[1]s，它更新，已到 revision %[2]s：`salvor recover --source %[1]s`。除非此后恢复或重建过集群，否则它是更好的选择。"},
	"allow.restore-snapshot": {
		"Restore the snapshot %[1]s. Later writes are lost; Salvor asks you to accept that first.",
		"恢复快照 %[1]s。之后的写入会丢失；执行前会要求你确认。"},
	"allow.compact-defragment-disarm": {
		"Save a snapshot, compact, defragment the members one at a time (the leader last), and disarm the alarm, in that order. Then raise the quota or delete the objects that fill the db.",
		"按此顺序：保存快照、compact、逐个成员 defrag（leader 最后）、解除告警。随后调高配额，或清理占用空间的对象。"},
	"allow.renew-certificates": {
		"Check the clock, then renew the listed certificates with the same CA. etcd reads new files without a restart.",
		"先核对时钟，再用原来的 CA 续签列出的证书。etcd 会自动加载新文件，无需重启。"},
	"allow.free-disk-space": {
		"Remove the cause (free space or inodes, make the disk writable, repair the network), then start the members again.",
		"排除原因（清理空间或 inode、恢复磁盘可写、修复网络），然后重新启动成员。"},
	"allow.reach-vault": {
		"First restore access to the whole vault: check the network, credentials and media. `salvor vault ls` shows which targets do not respond.",
		"先让整个备份库可以访问：网络、凭据、介质。`salvor vault ls` 会列出没有响应的部分。"},
	"allow.join-pieces": {
		"On %[1]s, concatenate the parts that start with %[2]s (the parts are kept), then diagnose again: `%[3]s`",
		"在 %[1]s 上合并从 %[2]s 开始的各分片（原文件保留），然后重新诊断：`%[3]s`"},
	"allow.unpack-snapshot": {
		"Extract %[2]s on %[1]s (the archive is kept; move it away if it is unusable), then diagnose again: `%[3]s`",
		"在 %[1]s 上解压 %[2]s（原文件保留；如果它不可用，请把它移走），然后重新诊断：`%[3]s`"},
	"allow.unpack-snapshot-somehow": {
		"Extract %[2]s on %[1]s (format: %[3]s) into a new directory next to it, then diagnose again. If it is unusable, move it away.",
		"在 %[1]s 上把 %[2]s（格式：%[3]s）解压到旁边的单独目录，然后重新诊断。如果它不可用，请把它移走。"},
	"allow.follow-links": {
		"A symlink that may lead to snapshots cannot be followed (%[1]s). Fix it, then diagnose again.",
		"有链接无法访问，其后可能还有快照（%[1]s）。处理后请重新诊断。"},
	"allow.read-the-rest": {
		"Find out why %[1]s could not be read completely. Then diagnose again as root, with a longer timeout (--budget), or with a client certificate that etcd accepts.",
		"弄清 %[1]s 为何未能完整读取，然后重新诊断：以 root 运行、给更多时间（--budget），或换用 etcd 接受的客户端证书。"},
	"allow.choose-source.tie": {
		"Salvor cannot tell which member is damaged. Compare their Kubernetes objects with `salvor snapshot diff %[2]s %[3]s`, then rebuild the cluster with one of: %[1]s. Other data dirs are renamed, not deleted.",
		"无法确定哪个成员已损坏。请先用 `salvor snapshot diff %[2]s %[3]s` 对比它们的 Kubernetes 对象，再用以下命令之一重建集群：%[1]s。其他数据目录只改名，不删除。"},
	"allow.choose-source.compared": {
		"Choose the data to keep. `%[2]s` keeps %[1]s. No compared source has more changes by users; lease renewals and events do not count. The plan names the objects that only the others have. Other data dirs are renamed, not deleted.",
		"请选择要保留的数据。`%[2]s` 保留 %[1]s。已对比的来源中，没有哪个的用户变更比它更多；Lease 续约和 Event 不计在内。方案会列出只有其他来源才有的对象。其他数据目录只改名，不删除。"},
	"allow.choose-source": {
		"Choose the data to keep. `%[3]s` keeps %[1]s, which has the most writes (revision %[2]s). That count includes lease renewals and events. Another source may be newer or contain more of your changes. Other data dirs are renamed, not deleted. `salvor snapshot diff --no-routine` compares two sources.",
		"请选择要保留的数据。`%[3]s` 保留 %[1]s，它的写入最多（revision %[2]s）。该计数包含 Lease 续约和 Event。其他来源可能更新，或包含更多你的变更。其他数据目录只改名，不删除。`salvor snapshot diff --no-routine` 可对比两个来源。"},
	"allow.rebuild-from-survivor.pages": {
		"The damaged db of %[1]s is newer than the backup. `salvor recover --source %[2]s` keeps its readable pages, and reports what is missing.",
		"%[1]s 损坏的 db 比备份更新。`salvor recover --source %[2]s` 会保留其中可读的页，并报告缺失的内容。"},
	"allow.give-up-hosts": {
		"If %[1]s will never come back, make sure that it stays off, and recover without it: `salvor recover %[2]s`.",
		"如果 %[1]s 不会再恢复，请确保它保持关机，然后在没有它的情况下恢复：`salvor recover %[2]s`。"},
	"allow.reach-missing-hosts": {
		"First restore access to %[1]s: check power, network and SSH. Then diagnose again.",
		"先恢复对 %[1]s 的访问：电源、网络、SSH。然后重新诊断。"},

	"allow.extract-objects": {
		"If %[1]s were deleted by mistake, `salvor undelete --source FILE` restores them while the cluster runs. Copy the file first (%[2]s), because later backups will not contain them. See `salvor explain namespace-deleted` and `crd-deleted`.",
		"如果 %[1]s 是误删：集群照常运行，用 `salvor undelete --source 文件` 恢复。先另存该文件（%[2]s）：以后的备份里不会再有它们。做法见 `salvor explain namespace-deleted` 和 `crd-deleted`。"},
	"allow.wait-for-reconnect": {
		"Wait, then diagnose again: etcd has just started, and the API server on %s can take about two minutes to reconnect.",
		"稍等后重新诊断：etcd 刚刚启动，%s 上的 API server 最多需要约两分钟才能重新连接。"},
	"allow.set-clock": {
		"Correct the clock first, because certificate validity depends on it. Then diagnose again.",
		"先校时，再重新诊断：证书是按时钟判断的。"},
	"allow.mount-volume": {
		"Mount the missing volume, then diagnose again.",
		"挂载缺少的卷，然后重新诊断。"},
	"allow.raise-quota": {
		"Raise the quota and restart the members one at a time, or delete the objects that fill the db. Compaction and defragmentation cannot free space that live data uses.",
		"调高配额并逐个重启成员，或清理占用空间的对象：compact 和 defrag 无法为在用数据腾出空间。"},
	"forbid.renew-certificates.clock": {
		"Do not renew certificates while a clock is wrong: the new ones become invalid when the clock is corrected.",
		"时钟错误时不要续签证书：时钟修正后新证书立即失效。"},
	"forbid.replace-member.unmounted": {
		"Do not replace a member whose volume is not mounted: its data is most likely still there.",
		"不要替换卷未挂载的成员：它的数据很可能还在。"},
	"forbid.rebuild-from-survivor.unmounted": {
		"Do not rebuild while a volume is not mounted: it may have newer data than the mounted disks.",
		"有卷未挂载时不要重建：上面的数据可能比现在看得到的更新。"},

	"forbid.restart-healthy-members.quorum": {
		"Do not restart the healthy members: if one more goes down, etcd loses quorum.",
		"不要重启健康的成员：再少一个就会失去 quorum。"},
	"forbid.disarm-alarm-first.rearms": {
		"Do not disarm the alarm first: while the db is above its quota, the next put raises it again.",
		"不要先解除告警：db 仍超配额时，下一次 put 会再次触发告警。"},
	"forbid.restore-snapshot.certs": {
		"Do not restore a snapshot: the data is intact, and restored members would fail on the same certificates. Every write since the snapshot would be lost for nothing.",
		"不要恢复快照：数据完好，恢复出来的成员会卡在同样的证书上，快照之后的写入也白白丢掉。"},
	"forbid.restore-snapshot.intact": {
		"Do not restore a snapshot: the data is intact (D0), and a restore would throw away acknowledged writes.",
		"不要恢复快照：数据完好（D0），恢复会丢掉已确认的写入。"},
	"forbid.restore-snapshot.split": {
		"Do not restore a snapshot by hand: the members may hold different data, and each copy may have writes that the others lack.",
		"不要手工恢复快照：各成员的数据可能不一致，每一份都可能有其他副本缺少的写入。"},
	"forbid.restore-snapshot.survivor": {
		"Do not restore a snapshot: the surviving disks have newer writes (D1), which a restore would throw away.",
		"不要恢复快照：幸存的磁盘上有更新的写入（D1），恢复会丢掉它们。"},
	"forbid.restore-snapshot.unseen": {
		"Do not restore a snapshot yet: members that could not be checked may have all the data. If they come back after a restore, you will have two clusters.",
		"暂时不要恢复快照：没有看到的成员可能有全部数据。如果恢复之后它们又上线，就会出现两个集群。"},
	"forbid.force-new-cluster.tail": {
		"Do not start etcd with --force-new-cluster: it may drop the last acknowledged writes in the WAL. Used on two members, it creates two clusters with the same ID.",
		"不要用 --force-new-cluster 启动 etcd：它可能丢掉 WAL 末尾已确认的写入；在两个成员上使用，会产生 ID 相同的两个集群。"},
	"forbid.wipe-data-dir.evidence": {
		"Do not delete or empty any data dir or its WAL: it may be the only copy of acknowledged writes. Salvor renames it and keeps it.",
		"不要删除或清空任何数据目录及其 WAL：其中可能是已确认写入的唯一副本。Salvor 只会改名保留。"},
}
