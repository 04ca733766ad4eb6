package i18n

// reasonTexts are reasons that stand within other sentences: why a loss is not known, why a
// check has no answer.
func reasonTexts() []entry {
	return []entry{
		{" revisions so far, and the cluster still takes writes", " 个 revision（到目前为止），且集群仍在接受写入"},
		{"the cluster still takes writes", "集群仍在接受写入"},
		{"it was not fetched", "尚未取回"},
		{"neither a member, nor a db, nor a witness tells", "成员、db 和其他记录都无法说明"},
		{" revisions at least", " 个 revision（至少）"},
		{"no log tells", "没有日志可以说明"},
		{"no member that went on is left", "此后仍在运行的成员已全部丢失"},
		{"the logs are kept, but no db is left on which they could be replayed", "日志会保留，但已没有可供重放的 db"},
		{"neither a member, nor a log, nor a witness tells", "成员、WAL 和其他记录都无法说明"},
		{"no copy of the lost data is left to compare with", "丢失的数据已没有副本可供比较"},
		{"the db cannot be read", "无法读取 db"},
		{"the db is broken: what is left of it shows when its pages are searched", "db 已损坏：逐页搜索后才知道还剩什么"},
		{"the first control plane may have written more", "主控制平面可能还写入过更多数据"},
		{"the members' remains are of another etcd cluster ID", "成员残留的数据属于另一个 etcd 集群 ID"},
		{"the snapshot's members (%s) share neither an ID nor a peer URL with this cluster: it may be another cluster's", "快照中的成员（%s）与本集群的 ID 和 peer URL 都不相同：它可能属于其他集群"},
		{"there are two histories", "存在两份历史"},
		{"there may be two histories", "可能存在两份历史"},
		{"what is missing shows only when the db is read", "读取 db 后才知道缺少什么"},
		{"writes since the recovery, if there were any, are set aside with the data dirs that hold them", "恢复之后若有写入，会随所在的数据目录一起移到一旁"},
		{"its digest is wrong: the file is not what was saved", "校验和不符：文件与保存时不一致"},
		{"the data dir is absent", "数据目录不存在"},
		{"the data dir is empty", "数据目录为空"},
		{"the folder holds no WAL file", "目录中没有 WAL 文件"},
		{" is a symbolic link to %s, whose disk is probably not mounted", " 是指向 %s 的符号链接，其磁盘很可能没有挂载"},
		{"no answer in time", "应答超时"},
		{"no member answers", "没有成员应答"},
		{"the leader is not among the members", "leader 不在成员之中"},
		{"no API server is ready", "没有就绪的 API server"},
		{"no API server was asked", "未询问任何 API server"},
		{"etcd 3.%s, or the next minors one after the other; older ones only after restore --target-version", "etcd 3.%s，或逐个升级的后续次版本；更旧的版本须先执行 restore --target-version"},
	}
}
