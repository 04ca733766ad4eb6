package i18n

// unknowns holds the messages about what could not be observed. For each ID, "tell." + ID says how
// to find out.
var unknowns = map[string]entry{

	"unknown.host": {
		"host %[1]s (%[2]s): whether its members and snapshots still exist",
		"主机 %[1]s（%[2]s）：其上的成员和快照是否还在"},
	"unknown.process": {
		"%[1]s: whether its process is running (%[2]s)",
		"%[1]s：进程是否在运行（%[2]s）"},
	"unknown.process-rights": {
		"%[1]s: whether its process is running (%[2]s)",
		"%[1]s：进程是否在运行（%[2]s）"},
	"unknown.process-time": {
		"%[1]s: whether its process is running (%[2]s)",
		"%[1]s：进程是否在运行（%[2]s）"},
	"unknown.disk-rights": {
		"%[1]s: the contents of its data dir (%[2]s)",
		"%[1]s：数据目录里有什么（%[2]s）"},
	"unknown.disk-time": {
		"%[1]s: the contents of its data dir (%[2]s)",
		"%[1]s：数据目录里有什么（%[2]s）"},
	"unknown.client-rights": {
		"whether the members on %[1]s are serving: Salvor could not query them (%[2]s)",
		"%[1]s 上的成员是否在服务：Salvor 无法访问它们（%[2]s）"},
	"unknown.client-time": {
		"whether the members on %[1]s are serving: Salvor could not query them (%[2]s)",
		"%[1]s 上的成员是否在服务：Salvor 无法访问它们（%[2]s）"},
	"tell.unknown.client-rights": {
		"run `salvor diagnose` again as root, or as a user who can read that file",
		"以 root 或有权读取该文件的用户再次执行 `salvor diagnose`"},
	"tell.unknown.client-time": {
		"run `salvor diagnose` again with a longer timeout, such as --budget 60s",
		"给更多时间再次执行 `salvor diagnose`，例如 --budget 60s"},
	"tell.unknown.process-rights": {
		"run `salvor diagnose` again with permission to see other users' processes",
		"以能查看其他用户进程的权限再次执行 `salvor diagnose`"},
	"tell.unknown.process-time": {
		"run `salvor diagnose` again with a longer timeout, such as --budget 60s",
		"给更多时间再次执行 `salvor diagnose`，例如 --budget 60s"},
	"tell.unknown.disk-rights": {
		"run `salvor diagnose` again with permission to read that directory",
		"以能读取该目录的权限再次执行 `salvor diagnose`"},
	"tell.unknown.disk-time": {
		"run `salvor diagnose` again with a longer timeout, such as --budget 60s",
		"给更多时间再次执行 `salvor diagnose`，例如 --budget 60s"},
	"unknown.client": {
		"whether the members on %[1]s are serving: Salvor could not query them (%[2]s)",
		"%[1]s 上的成员是否在服务：Salvor 无法访问它们（%[2]s）"},
	"tell.unknown.client": {
		"correct `client` in salvor.yaml, then run `salvor diagnose`",
		"修正 salvor.yaml 中的 `client`，然后执行 `salvor diagnose`"},
	"unknown.stranger": {
		"%[1]s (%[2]s): is a voting member of this cluster, but is not in salvor.yaml",
		"%[1]s（%[2]s）：在该集群中有投票权，但 salvor.yaml 中没有它"},
	"tell.unknown.stranger": {
		"add it to salvor.yaml (hosts and members), then run `salvor diagnose`",
		"把它写入 salvor.yaml（hosts 和 members），然后执行 `salvor diagnose`"},
	"unknown.user": {
		"%[1]s: it is serving, but etcd authentication hides some information from Salvor (%[2]s)",
		"%[1]s：正常服务，但 etcd 自身的认证不让 Salvor 看到全部信息（%[2]s）"},
	"tell.unknown.user": {
		"set a user with the root role in salvor.yaml (`client.user`, `client.passwordFile`), then run `salvor diagnose`",
		"在 salvor.yaml 中写明拥有 root 角色的用户（`client.user`、`client.passwordFile`），再执行 `salvor diagnose`"},
	"unknown.login": {
		"%[1]s: it is serving, but etcd denies the user %[3]s full access (%[2]s); the password is wrong or the user lacks the root role",
		"%[1]s：正常服务，但 etcd 不让用户 %[3]s 看到全部信息（%[2]s）：密码有误，或没有 root 角色"},
	"tell.unknown.login": {
		"check the password in %[4]s on the host of %[1]s, and `client.user` in salvor.yaml, then run `salvor diagnose`",
		"检查 %[1]s 所在主机上 %[4]s 中的密码和 salvor.yaml 中的 `client.user`，再执行 `salvor diagnose`"},
	"unknown.hidden": {
		"%[1]s: important information could not be read (--verbose lists it)",
		"%[1]s：有重要信息读不到（--verbose 可列出）"},
	"tell.unknown.hidden": {
		"run `salvor diagnose --verbose` to see what is missing, then diagnose again with the necessary permissions or timeout (--budget)",
		"`salvor diagnose --verbose` 会列出；以足够的权限或时间（--budget）再次执行"},
	"unknown.disk": {
		"%[1]s: the contents of its data dir (%[2]s)",
		"%[1]s：数据目录里有什么（%[2]s）"},
	"unknown.place": {
		"%[1]s: which snapshots are in %[2]s (%[3]s)",
		"%[1]s：%[2]s 里有哪些快照（%[3]s）"},
	"tell.unknown.place": {
		"mount the missing volume or correct `snapshots` in salvor.yaml, then run `salvor diagnose`",
		"挂载该处应有的卷，或修正 salvor.yaml 中的 `snapshots`，然后执行 `salvor diagnose`"},
	"unknown.vault": {
		"the contents of the vault (%[1]s)",
		"备份库里有什么（%[1]s）"},
	"unknown.target": {
		"the contents of the vault target %[1]s (it did not respond)",
		"存储目标 %[1]s 里有什么（它没有响应）"},
	"tell.unknown.vault": {
		"run `salvor vault ls` on a host that has access to the vault's network, credentials and media",
		"在网络、凭据和介质齐备之处执行 `salvor vault ls`"},
	"tell.unknown.target": {
		"run `salvor vault ls` once it is reachable",
		"待其可访问后执行 `salvor vault ls`"},
	"tell.unknown.host": {
		"bring the host back or fix the connection to it, then run `salvor diagnose`",
		"恢复该主机或到它的通路，然后执行 `salvor diagnose`"},
	"tell.unknown.process": {
		"fix that error, then run `salvor diagnose`",
		"排除其中所述问题，然后执行 `salvor diagnose`"},
	"tell.unknown.disk": {
		"fix that error, then run `salvor diagnose`",
		"排除其中所述问题，然后执行 `salvor diagnose`"},
}
