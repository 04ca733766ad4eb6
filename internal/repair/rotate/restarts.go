package rotate

// HostsWithKubeVIP returns the hosts on which kube-vip must be restarted after a change of the CA.
func HostsWithKubeVIP(all []*HostFiles) (hosts []string) {
	for _, m := range all {
		if m.KubeVIP {
			hosts = append(hosts, m.Host)
		}
	}
	return hosts
}
