package i18n

// powers are the words of switching off and on.
var powers = map[string]entry{
	"name.power-off": {"shutdown", "关机"},
	"name.power-on":  {"start of the cluster", "开机"},
	"name.reboot":    {"reboot", "重启"},

	"check.finished":  {"all steps", "全部步骤"},
	"verify.finished": {"Each was done.", "均已完成。"},

	"action.await-pods":         {"Wait until the pods of %[1]s are ready again", "等待 %[1]s 上的 Pod 重新就绪"},
	"action.cordon":             {"Cordon %[1]s", "禁止调度到 %[1]s"},
	"action.uncordon":           {"Uncordon what Salvor has cordoned of %[1]s", "恢复 %[1]s 中由 Salvor 禁止调度的节点"},
	"action.halt":               {"Stop %[1]s", "停止 %[1]s"},
	"action.halt-pods":          {"Stop the stateless pods", "停止无状态 Pod"},
	"action.halt-pods-stateful": {"Stop the stateful pods, and write their volumes out", "停止有状态 Pod 并把卷数据落盘"},
	"action.halt-pods-system":   {"Stop the pods of storage, network and system", "停止存储、网络和系统 Pod"},
	"action.switch-on":          {"Switch a machine on: %[1]s", "开机：%[1]s"},
	"action.switch-off":         {"Switch the machine off", "关闭机器"},
	"action.reboot":             {"Reboot the machine", "重启机器"},
	"action.await-boot":         {"Wait until the machine has started", "等待机器启动"},
	"action.wake":               {"Start what is stopped of kubelet and control plane", "启动已停止的 kubelet 和控制平面组件"},

	"warning.power-by-hand": {"Switch %[1]s on now: it does not answer, and there is no hooks.powerOn.", "请现在打开 %[1]s：它没有响应，且未配置 hooks.powerOn。"},
	"warning.power-no-hook": {"Without hooks.powerOn somebody has to switch the machines on.", "未配置 hooks.powerOn，需要人工开机。"},
	"warning.power-mounts":  {"Volumes stay mounted. If their storage runs in this cluster, a machine may hang in its shutdown.", "卷保持挂载。如果存储运行在本集群内，机器关机时可能卡住。"},
	"warning.power-once":    {"Pod %[1]s may not run again once it is stopped.", "Pod %[1]s 停止后可能不会再运行。"},

	"power.no-pods":     {"The order of the pods is not known: %[1]s", "无法确定 Pod 的停止顺序：%[1]s"},
	"power.away":        {"%[1]s does not answer, and cannot be stopped.", "%[1]s 没有响应，无法停止。"},
	"power.member":      {"Member %[1]s does not serve: `salvor diagnose`.", "成员 %[1]s 未提供服务：`salvor diagnose`。"},
	"power.process":     {"Nothing starts etcd with its machine: it is no unit and no static pod.", "etcd 既不是 unit 也不是静态 Pod，不会随机器启动。"},
	"power.stranger":    {"Node %[1]s is not in salvor.yaml, and would run on: `salvor init`.", "节点 %[1]s 不在 salvor.yaml 中，会继续运行：`salvor init`。"},
	"power.certificate": {"%[1]s: %[2]s ends on %[3]s, before the return: `salvor certs renew --within %[4]sd`.", "%[1]s：%[2]s 于 %[3]s 到期，早于计划开机时间：`salvor certs renew --within %[4]sd`。"},
	"power.backup":      {"Backup %[1]s is made.", "备份 %[1]s 已完成。"},
	"power.killed":      {"Killed after their grace period: %[1]s.", "超过宽限期被强制结束：%[1]s。"},
	"power.off":         {"The machines are shutting down. `salvor power on` brings them back.", "机器正在关机。用 `salvor power on` 重新开机。"},

	"ups.battery":   {"Mains have failed. A backup is made; the cluster stops when the battery has %[1]s left.", "市电中断。正在备份；电池剩余 %[1]s 时关闭集群。"},
	"ups.stopping":  {"The battery runs out: the cluster is stopped.", "电池即将耗尽：正在关闭集群。"},
	"ups.back":      {"Mains are back; whatever was stopped for them runs again.", "市电已恢复，因停电而停止的组件均已重新运行。"},
	"ups.given-up":  {"The cluster has not come back whole, and is left to you: `salvor diagnose`, `salvor power on`.", "集群未能完全恢复，需要人工处理：`salvor diagnose`、`salvor power on`。"},
	"ups.no-backup": {"No backup was made before the stop.", "关机前未能完成备份。"},
	"ups.no-room":   {"%[2]s has no room. Cases are kept in %[1]s, which does not outlast a reboot.", "%[2]s 空间不足。案例暂存于 %[1]s，重启后不再保留。"},
	"ups.unkept":    {"If this machine loses power too, run `salvor power on` yourself afterwards: %[1]s", "如果本机也断电，请在来电后手动运行 `salvor power on`：%[1]s"},
	"ups.failed":    {"Trouble during the power failure: %[1]s", "停电处理出错：%[1]s"},
	"ups.silent":    {"UPS %[1]s cannot be read, so a power failure would go unnoticed: %[2]s", "无法读取 UPS %[1]s，将无法发现停电：%[2]s"},
	"ups.heard":     {"UPS %[1]s answers again.", "UPS %[1]s 已恢复响应。"},
}
