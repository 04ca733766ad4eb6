package snapshots

import "path/filepath"

// installerLocations returns the directories in which installers and common scripts keep snapshots.
func (h Host) installerLocations() (out []string) {
	for _, dir := range []string{
		"/etc/kubernetes/tmp",  // kubeadm
		"/var/backups",         // kubespray, KubeKey 3
		"/var/lib/etcd-backup", // KubeKey 4
		"/etcd_backup",         // kubeasz
		"/opt/etcd-backup", "/backup",
	} {
		out = append(out, filepath.Join(h.Root, dir))
	}
	// kubeasz's deployment host is often a node too. If it manages several clusters, it is unknown whose
	// snapshots these are.
	if clusters, _ := filepath.Glob(filepath.Join(h.Root, "/etc/kubeasz/clusters/*/backup")); len(clusters) == 1 {
		out = append(out, clusters[0])
	}
	return out
}
