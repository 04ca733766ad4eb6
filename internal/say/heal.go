package say

// heals are the words of the healers.
var heals = map[string]entry{
	"heal.call":       {"Self-healing leaves this to a person. %[1]s", "自愈不处理此问题，需要人工介入。%[1]s"},
	"heal.too-few":    {"Only %[1]s of %[2]s members are seen to serve: `salvor diagnose`.", "%[2]s 个成员中只确认 %[1]s 个在提供服务：`salvor diagnose`。"},
	"heal.level":      {"The cluster is at %[1]s: `salvor diagnose`.", "集群级别为 %[1]s：`salvor diagnose`。"},
	"heal.also":       {"There is a second fault, %[1]s (%[2]s): `salvor diagnose`.", "同时存在另一故障 %[1]s（%[2]s）：`salvor diagnose`。"},
	"heal.state":      {"Member %[1]s is %[2]s: `salvor diagnose`.", "成员 %[1]s 的状态为 %[2]s：`salvor diagnose`。"},
	"heal.mount":      {"On %[1]s, etcd's volume (%[2]s) is not seen to be mounted.", "无法确认 %[1]s 上 etcd 的卷（%[2]s）已挂载。"},
	"heal.unasked":    {"%[1]s cannot be asked for its kill switch: `salvor heal`.", "无法查询 %[1]s 的停用开关：`salvor heal`。"},
	"heal.is-off":     {"It is switched off on %[1]s (%[2]s); `salvor heal on` there takes that back.", "自愈已在 %[1]s 上停用（%[2]s）；在该机器上用 `salvor heal on` 启用。"},
	"heal.login":      {"Somebody has a terminal open on %[1]s.", "%[1]s 上有人开着终端。"},
	"heal.ordered":    {"A machine for %[1]s was ordered, and is not there yet.", "已为 %[1]s 申请新机器，尚未就位。"},
	"heal.unordered":  {"%[1]s has lost its keys and manifests, and no healer has ordered it: `salvor explain node-reset`.", "%[1]s 的密钥和清单已丢失，且它不是自愈进程申请的机器：`salvor explain node-reset`。"},
	"heal.pool":       {"The load balancer's pool was not changed for %[1]s: %[2]s", "未能为 %[1]s 变更负载均衡器的后端：%[2]s"},
	"heal.unsteady":   {"What is wrong keeps changing: `salvor diagnose`.", "故障现象不断变化：`salvor diagnose`。"},
	"heal.unapproved": {"%[2]s needs %[1]s, which heal.may does not approve.", "%[2]s 需要 %[1]s，但 heal.may 未批准。"},
	"heal.limit":      {"%[2]s needs %[1]s, but heal.perDay is used up.", "%[2]s 需要 %[1]s，但已达到 heal.perDay 上限。"},
	"heal.alone":      {"%[2]s seems to need %[1]s, but no second healer sees that: `salvor heal`.", "%[2]s 似乎需要 %[1]s，但没有第二个自愈进程确认：`salvor heal`。"},
	"heal.failed":     {"Failed: %[1]s", "失败：%[1]s"},
	"heal.done":       {"Self-healing has done %[1]s for %[2]s: `salvor report %[3]s`.", "自愈已为 %[2]s 完成 %[1]s：`salvor report %[3]s`。"},
	"heal.over":       {"All members serve, and no repair is due.", "所有成员均在提供服务，没有待执行的修复。"},
	"heal.watches":    {"It watches; no repair is due.", "监视中，没有待执行的修复。"},
	"heal.absent":     {"No healer runs: `systemctl status salvor-heal`.", "自愈进程未运行：`systemctl status salvor-heal`。"},
	"heal.need":       {"It sees that %[2]s needs %[1]s.", "发现 %[2]s 需要 %[1]s。"},
	"heal.would":      {"It would have tried %[1]s for %[2]s.", "本会为 %[2]s 尝试 %[1]s。"},
	"heal.replayed":   {"That is all, of %[1]s looks since %[2]s.", "以上是自 %[2]s 以来 %[1]s 次检查的全部结果。"},
}
