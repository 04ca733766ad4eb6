package i18n

// protection holds the messages in the plans of `salvor protect`.
var protection = map[string]entry{
	"name.protect":   {"agent setup", "部署 agent"},
	"name.unprotect": {"agent removal", "卸载 agent"},

	"action.install-agent":       {"Install %[1]s", "安装 %[1]s"},
	"action.remove-agent":        {"Move the agent's files to %[1]s", "把 agent 的文件移到 %[1]s"},
	"action.start-agent":         {"Enable and restart salvor-agent.service", "启用并重启 salvor-agent.service"},
	"action.stop-agent":          {"Stop and disable salvor-agent.service", "停止并禁用 salvor-agent.service"},
	"action.check-agent":         {"Check the agent's health", "检查 agent 的健康状态"},
	"action.check-agent-targets": {"Initialize and test the targets", "初始化并测试存储目标"},
	"action.check-agent-peers":   {"Check that the agents reach each other", "检查 agent 之间能否互通"},
	"action.check-agent-log":     {"Wait until the shipped log is current", "等待归档日志追平"},
	"action.check-agent-backup":  {"Take a backup and test it", "创建并验证备份"},
	"action.check-agent-alert":   {"Send a test alert", "发送测试告警"},
	"action.check-agent-ready":   {"Wait for the agent's first backup", "等待 agent 完成首次备份"},
	"action.deploy-agent":        {"Apply Deployment salvor/salvor-agent, its Secret and read-only RBAC", "应用 Deployment salvor/salvor-agent 及其 Secret 和只读 RBAC"},
	"action.undeploy-agent":      {"Delete Deployment salvor/salvor-agent, its Secret and RBAC", "删除 Deployment salvor/salvor-agent 及其 Secret 和 RBAC"},

	"check.deploy-agent":   {"agent deployed", "agent 已部署"},
	"check.undeploy-agent": {"agent removed", "agent 已卸载"},
	"check.install-agent":  {"agent installed", "agent 已安装"},
	"check.start-agent":    {"agent running", "agent 运行中"},
	"check.remove-agent":   {"agent removed", "agent 已卸载"},

	"warning.unprotect":        {"Backups, log shipping and alerts stop. Existing backups, salvor.yaml and your keys are kept.", "备份、日志归档和告警将停止。已有的备份、salvor.yaml 和你的密钥会保留。"},
	"warning.only-on-nodes":    {"Backups are stored only on the nodes, and are lost with them. Add an s3:// or sftp:// target.", "备份只存放在节点上，会随节点一起丢失。请添加 s3:// 或 sftp:// 存储目标。"},
	"warning.target-with-etcd": {"%[1]s is on etcd's file system on %[2]s. A failed disk loses both.", "在 %[2]s 上，%[1]s 与 etcd 位于同一文件系统。磁盘损坏时两者会同时丢失。"},
	"warning.other-agent":      {"This replaces the manually installed agent on %[1]s. To keep its vault and keys, pass its salvor.yaml with --config.", "将替换 %[1]s 上手动安装的 agent。要沿用其备份库和密钥，请用 --config 指定它的 salvor.yaml。"},
	"warning.target-dropped":   {"Backups no longer go to %[1]s. Those already there are kept.", "备份将不再写入 %[1]s。其中已有的备份会保留。"},
	"warning.key-dropped":      {"The agents stop using these keys, which are not in salvor.yaml: %[1]s", "agent 将不再使用以下不在 salvor.yaml 中的密钥：%[1]s"},

	"warning.unprotect-managed":  {"Backups and alerts stop. Existing backups, salvor.yaml and your keys are kept.", "备份和告警将停止。已有的备份、salvor.yaml 和你的密钥会保留。"},
	"warning.stop-manual-agent":  {"Stop the `salvor agent` process yourself.", "请自行停止 `salvor agent` 进程。"},
	"warning.only-on-machine":    {"Backups are stored only on this machine, and are lost with it. Add an s3:// or sftp:// target.", "备份只存放在本机上，会随本机一起丢失。请添加 s3:// 或 sftp:// 存储目标。"},
	"warning.plugin-as-root":     {"The unit uses %[1]s as root. Whoever can change that file or its credential plugin can run commands as root.", "该单元以 root 身份使用 %[1]s。能修改该文件或其凭据插件的人都能以 root 身份运行命令。"},
	"warning.no-drills-in-pod":   {"The Deployment runs no drills. Run `salvor drill` on this machine.", "Deployment 不运行演练。请在本机上运行 `salvor drill`。"},
	"warning.webhook-in-cluster": {"The webhook is inside the cluster, so no test alert is sent. To send one: %[1]s", "webhook 位于集群内部，因此不会发送测试告警。要发送测试告警：%[1]s"},
}
