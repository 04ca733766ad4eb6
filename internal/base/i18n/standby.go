package i18n

// standbys holds the messages about the standby control plane and the load balancer's pool.
var standbys = map[string]entry{
	"name.fence-control-plane":   {"fencing of the primary control plane", "隔离主控制平面"},
	"name.unfence-control-plane": {"unfencing of the primary control plane", "恢复主控制平面"},
	"name.takeover":              {"failover to the standby", "备用集群接管"},
	"name.set-pool":              {"load balancer update", "变更负载均衡器"},
	"edit.stranded":              {"Its node is fenced, so it is recreated on another node.", "所在节点已被隔离：将在其他节点重建。"},
	"action.set-pool":            {"Switch HAProxy's backends from %[1]s to %[2]s", "把 HAProxy 的后端从 %[1]s 改为 %[2]s"},
	"action.switch-server-on":    {"Re-enable %[1]s in HAProxy's pool", "让 HAProxy 恢复向 %[1]s 转发"},
	"action.switch-server":       {"Disable %[1]s in HAProxy's pool", "在 HAProxy 后端中停用 %[1]s"},

	"warning.takeover":      {"The standby will not have writes made after its copy. The control plane is down from the start of this plan until the next plan finishes.", "副本之后写入的数据不会出现在备用集群。从本方案开始到下一个方案完成，没有控制平面提供服务。"},
	"warning.first-answers": {"%[1]s still responds and may have newer data. `salvor diagnose --config %[2]s` may find a better option.", "%[1]s 仍有响应，可能存有更新的数据：`salvor diagnose --config %[2]s` 也许有更好的办法。"},
	"warning.redirect":      {"You must point the cluster's address at the standby after verification passes, and away from it before a rollback. A kubelet terminates any pod that its API server does not know.", "请在验证通过之后自行把集群地址指向备用集群，回滚之前先移开：kubelet 会结束 API server 不认识的 Pod。"},

	"standby.behind":      {"The standby's copy is %[1]s behind: revision %[2]s, from backup %[3]s.", "备用副本落后 %[1]s：revision %[2]s，基于备份 %[3]s。"},
	"standby.copy":        {"This is the standby's copy of the primary control plane.", "这是备用集群保存的主控制平面副本。"},
	"standby.no-copy":     {"This host has no copy. Run `salvor standby follow` to maintain one.", "本机没有副本：请运行 `salvor standby follow`。"},
	"standby.differs":     {"%[1]s: the API server's --%[2]s differs from the primary's.", "%[1]s：API server 的 --%[2]s 与主集群不同。"},
	"standby.name":        {"%[1]s: the API server's certificate is not valid for %[2]s.", "%[1]s：API server 的证书不包含 %[2]s。"},
	"standby.room":        {"%[1]s: %[2]s has %[3]s MiB free, but a takeover needs %[4]s MiB.", "%[1]s：%[2]s 仅剩 %[3]s MiB，而接管需要 %[4]s MiB。"},
	"standby.haproxy":     {"%[1]s: HAProxy rejects its current configuration file, so it could not be switched to the standby: %[2]s", "%[1]s：HAProxy 拒绝其当前配置文件，因此无法切换到备用集群：%[2]s"},
	"standby.gate-shut":   {"The standby at %[1]s is serving this cluster's data, so the control plane on this host is blocked from starting. To join this host to the standby, run `systemctl disable --now salvor-gate`.", "位于 %[1]s 的备用集群正在使用本集群的数据提供服务：本机的控制平面暂不启动。如果本机要加入备用集群：`systemctl disable --now salvor-gate`。"},
	"standby.gate-open":   {"The standby has not taken over, so the control plane on this host may start.", "备用集群未接管：本机的控制平面可以启动。"},
	"standby.gate-unsure": {"The standby did not respond, so the control plane on this host is starting: %[1]s", "备用集群没有响应，本机的控制平面照常启动：%[1]s"},
	"standby.serves":      {"The standby is already serving the primary's data.", "备用集群已在使用主集群的数据提供服务。"},
	"standby.halfway":     {"The takeover is not finished. Run `salvor standby takeover` to continue, or `salvor standby unfence` to abort.", "接管尚未完成：`salvor standby takeover` 继续，`salvor standby unfence` 放弃。"},
	"standby.pending":     {"Powered off but not disabled: %[1]s. Keep `salvor standby follow` running on this host; it disables them when they come back.", "已关机但尚未停用：%[1]s。请保持本机的 `salvor standby follow` 运行，它会在这些主机恢复时将其停用。"},
	"standby.unready":     {"The standby is not ready: %[1]s", "备用集群未就绪：%[1]s"},
	"standby.unrefreshed": {"The vault may have newer data than the copy: %[1]s", "备份库中可能有比副本更新的数据：%[1]s"},
	"standby.silent":      {"%[1]s does not respond, which does not prove that it is powered off. Configure hooks.fence and hooks.host for the primary, or power it off and add --gone %[1]s.", "%[1]s 没有响应，但这不能证明它已关机。请为主集群配置 hooks.fence 和 hooks.host，或将其关机后加上 --gone %[1]s。"},
	"standby.not-gone":    {"%[1]s is declared gone, but it still responds.", "%[1]s 被标记为已丢失，但它仍有响应。"},
	"standby.disabled":    {"%[1]s has come back, and its control plane is disabled.", "%[1]s 已恢复，其控制平面已停用。"},
	"standby.undisabled":  {"%[1]s may be back, but is not disabled yet: %[2]s", "%[1]s 可能已恢复，尚未停用：%[2]s"},
}
