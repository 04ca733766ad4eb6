package i18n

// addresses holds the messages about changed host addresses.
var addresses = map[string]entry{
	"name.readdressed": {"addresses have changed", "地址已变更"},
	"scenario.readdressed": {
		"The address or name of %[1]s has changed, and the cluster still uses the old one. The data is intact.",
		"%[1]s 的地址或主机名已变更，而集群仍在使用旧值。数据完好。"},
	"allow.change-addresses": {
		"Update the addresses. If etcd cannot form a quorum without them, it is rebuilt from the most advanced member.",
		"更新地址。如果 etcd 因此无法形成 quorum，则从数据最新的成员重建。"},
	"allow.change-addresses-unreached": {
		"If the unreachable hosts have new IP addresses, specify them: `salvor recover --readdress %[1]s`.",
		"如果无法连接的主机换了 IP 地址，请指明新地址：`salvor recover --readdress %[1]s`。"},
	"action.update-member":     {"Change the peer URL of %[1]s in the member list from %[2]s to %[3]s", "把成员列表中 %[1]s 的 peer URL 从 %[2]s 改为 %[3]s"},
	"action.readdress-files":   {"Update %[1]s; the old files are kept in %[2]s", "更新 %[1]s；旧文件保存在 %[2]s"},
	"action.restore-addresses": {"Restore the files with the old addresses from %[1]s", "从 %[1]s 恢复使用旧地址的文件"},
	"action.readdress-objects": {
		"Apply %[1]s to the ConfigMaps kubeadm-config, kube-proxy and cluster-info, and restart the affected kube-proxy pods",
		"把 %[1]s 应用到 ConfigMap kubeadm-config、kube-proxy 和 cluster-info，并重启受影响的 kube-proxy Pod"},
	"warning.readdress-outside": {
		"You must apply %[1]s to your load balancer's backends, DNS records, firewall rules and your own kubeconfig. Until then, nodes that use the load balancer are not Ready.",
		"请自行把 %[1]s 应用到负载均衡器后端、DNS 记录、防火墙规则和你自己的 kubeconfig。在此之前，经负载均衡器连接的节点不会 Ready。"},
	"warning.readdress-unmanaged": {
		"%[1]s has old addresses in files that this plan does not change: %[2]s. Edit them, and restart the components that read them.",
		"%[1]s 上有本方案不会修改的文件仍含旧地址：%[2]s。请自行修改，并重启读取它们的组件。"},
	"warning.readdress-unreached": {
		"%[1]s cannot be reached, so its files keep the old addresses. When it is back, run `salvor recover --readdress %[2]s` again.",
		"无法连接 %[1]s，其文件仍是旧地址。等它恢复后，再次执行 `salvor recover --readdress %[2]s`。"},
	"warning.readdress-name": {
		"The host %[1]s keeps the node name %[2]s (--hostname-override), and therefore the node's labels, taints and local volumes.",
		"主机 %[1]s 沿用节点名 %[2]s（--hostname-override），节点的标签、污点和本地卷因此保持不变。"},
	"readdress.saved": {"Applied %[3]s to %[1]s. The previous file is kept as %[2]s.", "已把 %[3]s 应用到 %[1]s。原文件保存为 %[2]s。"},
}
