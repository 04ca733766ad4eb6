package i18n

// powers holds the messages about shutdown, power-on and the UPS.
var powers = map[string]entry{
	"name.power-off": {"shutdown", "关机"},
	"name.power-on":  {"cluster power-on", "开机"},
	"name.reboot":    {"reboot", "重启"},

	"check.finished":  {"all steps", "全部步骤"},
	"verify.finished": {"All steps completed.", "均已完成。"},

	"action.await-pods":         {"Wait until the pods of %[1]s are ready again", "等待 %[1]s 上的 Pod 重新就绪"},
	"action.cordon":             {"Cordon %[1]s", "禁止调度到 %[1]s"},
	"action.uncordon":           {"Uncordon the nodes that Salvor cordoned, among %[1]s", "恢复 %[1]s 中由 Salvor 禁止调度的节点"},
	"action.halt":               {"Stop %[1]s", "停止 %[1]s"},
	"action.halt-pods":          {"Stop the stateless pods", "停止无状态 Pod"},
	"action.halt-pods-stateful": {"Stop the stateful pods and flush their volumes", "停止有状态 Pod 并把卷数据落盘"},
	"action.halt-pods-system":   {"Stop the storage, network and system pods", "停止存储、网络和系统 Pod"},
	"action.switch-on":          {"Power on: %[1]s", "开机：%[1]s"},
	"action.switch-off":         {"Power off the host", "关闭主机"},
	"action.reboot":             {"Reboot the host", "重启主机"},
	"action.await-boot":         {"Wait until the host has booted", "等待主机启动"},
	"action.wake":               {"Start the kubelet and any stopped control plane components", "启动已停止的 kubelet 和控制平面组件"},

	"warning.power-by-hand": {"Power on %[1]s now: it is not responding, and hooks.powerOn is not set.", "请现在启动 %[1]s：它没有响应，且未配置 hooks.powerOn。"},
	"warning.power-no-hook": {"hooks.powerOn is not set, so you will have to power the hosts on manually.", "未配置 hooks.powerOn，需要人工开机。"},
	"warning.power-mounts":  {"Volumes stay mounted. If their storage runs in this cluster, a host may hang during shutdown.", "卷保持挂载。如果存储运行在本集群内，主机关机时可能卡住。"},
	"warning.power-once":    {"Pod %[1]s may not run again once it is stopped.", "Pod %[1]s 停止后可能不会再运行。"},

	"power.no-pods":     {"Cannot determine the order in which to stop pods: %[1]s", "无法确定 Pod 的停止顺序：%[1]s"},
	"power.away":        {"%[1]s does not respond, so it cannot be stopped.", "%[1]s 没有响应，无法停止。"},
	"power.member":      {"Member %[1]s is not serving. Run `salvor diagnose`.", "成员 %[1]s 未提供服务：`salvor diagnose`。"},
	"power.process":     {"etcd will not start at boot, because it is neither a systemd unit nor a static pod.", "etcd 既不是 unit 也不是静态 Pod，不会随主机启动。"},
	"power.stranger":    {"Node %[1]s is not in salvor.yaml and could not be reached, so it would keep running. Check SSH access to it, or add it to the file.", "节点 %[1]s 不在 salvor.yaml 中且无法连接，会继续运行。请检查到它的 SSH 访问，或把它写入该文件。"},
	"power.certificate": {"%[1]s: %[2]s expires on %[3]s, before the planned power-on. Run `salvor certs renew --within %[4]sd`.", "%[1]s：%[2]s 于 %[3]s 到期，早于计划开机时间：`salvor certs renew --within %[4]sd`。"},
	"power.backup":      {"Backup %[1]s is complete.", "备份 %[1]s 已完成。"},
	"power.killed":      {"Killed after their grace period: %[1]s.", "超过宽限期被强制结束：%[1]s。"},
	"power.off":         {"The hosts are shutting down. Run `salvor power on` to start them again.", "主机正在关机。用 `salvor power on` 重新开机。"},

	"ups.battery":   {"Mains power has failed. Taking a backup; the cluster will shut down when the battery has %[1]s left.", "市电中断。正在备份；电池剩余 %[1]s 时关闭集群。"},
	"ups.stopping":  {"The battery is running low. Shutting down the cluster.", "电池即将耗尽：正在关闭集群。"},
	"ups.back":      {"Mains power is back, and everything that was stopped is running again.", "市电已恢复，因停电而停止的组件均已重新运行。"},
	"ups.given-up":  {"The cluster did not fully come back and needs an operator. Run `salvor diagnose` and `salvor power on`.", "集群未能完全恢复，需要人工处理：`salvor diagnose`、`salvor power on`。"},
	"ups.no-backup": {"No backup was taken before the shutdown.", "关机前未能完成备份。"},
	"ups.no-room":   {"%[2]s has no free space. Cases are stored in %[1]s, which does not survive a reboot.", "%[2]s 空间不足。case 暂存于 %[1]s，重启后不再保留。"},
	"ups.unkept":    {"If this host also loses power, run `salvor power on` manually afterwards: %[1]s", "如果本机也断电，请在来电后手动运行 `salvor power on`：%[1]s"},
	"ups.failed":    {"Error while handling the power failure: %[1]s", "停电处理出错：%[1]s"},
	"ups.silent":    {"UPS %[1]s cannot be read, so a power failure would go unnoticed: %[2]s", "无法读取 UPS %[1]s，将无法发现停电：%[2]s"},
	"ups.heard":     {"UPS %[1]s is responding again.", "UPS %[1]s 已恢复响应。"},
}
