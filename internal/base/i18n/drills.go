package i18n

// drills are the words of a drill.
var drills = map[string]entry{
	"phase.log":     {"The shipped log is replayed", "已回放备份之后的日志"},
	"phase.restore": {"The backup is fetched and restored", "备份已取回并恢复"},
	"phase.etcd":    {"etcd serves", "etcd 提供服务"},
	"phase.api":     {"The API server is ready", "API server 就绪"},
	"phase.token":   {"A token of production is accepted", "生产环境的令牌通过认证"},
	"phase.pod":     {"A pod is scheduled", "Pod 完成调度"},
	"phase.objects": {"The objects are read", "对象可以读取"},

	"column.rto":     {"RTO", "恢复用时"},
	"column.rpo":     {"RPO", "数据时效"},
	"column.objects": {"Objects", "对象数"},

	"drill.begins":     {"Restoring %[1]s into a control plane without a network …", "正在把 %[1]s 恢复到无网络的控制平面……"},
	"drill.no-token":   {"No token was tried: production gave none, and no Secret holds one", "未验证令牌：生产环境没有签发，Secret 中也没有"},
	"drill.sum":        {"RTO %[1]s, RPO %[2]s. %[3]s objects of %[4]s kinds, %[5]s of memory, Kubernetes %[6]s.", "RTO %[1]s，RPO %[2]s。%[4]s 种资源共 %[3]s 个对象，内存 %[5]s，Kubernetes %[6]s。"},
	"drill.log":        {"The log has led to revision %[1]s; the backup alone would lose %[2]s.", "日志已回放到 revision %[1]s；仅用备份会丢失 %[2]s 的写入。"},
	"drill.no-log":     {"No shipped log goes on from this backup, so the RPO is its age: `salvor vault status`.", "该备份之后没有可接续的日志，RPO 按备份的时效计算：`salvor vault status`。"},
	"drill.uncounted":  {"Not read, since its conversion webhook is outside: %[1]s.", "因转换 webhook 不在演练环境内而未读取：%[1]s。"},
	"drill.failed":     {"The drill has failed at %[1]s: %[2]s", "演练在 %[1]s 阶段失败：%[2]s"},
	"drill.objective":  {"The drill took %[1]s; objectives.rto promises %[2]s.", "演练用时 %[1]s，超过 objectives.rto 的 %[2]s。"},
	"drill.slower":     {"The drill took %[1]s, and %[2]s is usual here: `salvor drill --history`.", "演练用时 %[1]s，本机通常为 %[2]s：`salvor drill --history`。"},
	"drill.vanished":   {"The backup has no %[1]s; the last drill found %[2]s. If that is not meant: `salvor undelete --help`.", "备份中没有 %[1]s，上次演练有 %[2]s 个。若非有意删除：`salvor undelete --help`。"},
	"drill.doubtful":   {"%[1]s is left out: it cannot be read, or no trusted key has signed it.", "已忽略 %[1]s：无法读取，或签名不可信。"},
	"drill.impossible": {"The agent cannot drill: %[1]s", "agent 无法演练：%[1]s"},
	"drill.passed":     {"The drill passes again.", "演练已恢复通过。"},
	"drill.none":       {"There was no drill yet: `salvor drill`.", "尚未演练过：`salvor drill`。"},
}
