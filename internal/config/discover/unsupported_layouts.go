package discover

import "github.com/salvor-project/salvor/internal/base/i18n"

// unsupportedLayout is a way of running etcd that this version does not support.
type unsupportedLayout struct {
	name string
	// dir is the directory that reveals it.
	dir string
	// ownsMembers is set if it runs etcd in a way that discovery could mistake for a supported one.
	ownsMembers bool
	// wayOut says how to recover it. The steps come from each distribution's documentation.
	wayOut i18n.Text
}

func unsupportedLayouts() []unsupportedLayout {
	return []unsupportedLayout{
		{name: "RKE2", dir: "/var/lib/rancher/rke2/server", wayOut: salvageSteps("RKE2",
			i18n.Textf("On every server, run `systemctl stop rke2-server` and `rke2-killall.sh`, and copy /var/lib/rancher/rke2/server/db/etcd to one machine. Keep a copy of server/token."),
			i18n.Textf("On one server, remove `server:` from /etc/rancher/rke2/config.yaml and config.yaml.d, run `rke2 server --cluster-reset --cluster-reset-restore-path=/PATH/salvaged.db --etcd-s3=false`, and start it. On every other server, also the original first one, set `server: https://RESTORED:9345` and `token:` from the restored server's server/token. Only then move its server/db away and start it: without `server:`, it would create a second, empty cluster. Do not reset without the snapshot: that can lose writes which only another server has."))},
		{name: "RKE1", dir: "/opt/rke/etcd-snapshots", wayOut: salvageSteps("RKE1",
			i18n.Textf("On every etcd node, run `docker stop etcd`, and copy /var/lib/etcd to one machine."),
			i18n.Textf("Copy salvaged.db to /opt/rke/etcd-snapshots on every etcd node. Beside cluster.yml and cluster.rkestate, run `rke etcd snapshot-restore --name salvaged.db`."))},
		{name: "k0s", dir: "/var/lib/k0s/etcd", wayOut: salvageSteps("k0s",
			i18n.Textf("On every controller, run `k0s stop`, and copy /var/lib/k0s/etcd to one machine. Keep a copy of /var/lib/k0s/pki and k0s.yaml."),
			i18n.Textf("In a copy of an archive from `k0s backup`, replace etcd-snapshot.db with salvaged.db. Without one, pack etcd-snapshot.db, pki and k0s.yaml as a .tar.gz. On a controller without data, run `k0s restore ARCHIVE`, start it, and join the others again."))},
		{name: "Talos", dir: "/system/state", wayOut: salvageSteps("Talos",
			i18n.Textf("For every control plane node, run `talosctl -n NODE cp /var/lib/etcd COPY`."),
			i18n.Textf("Wipe each of those nodes with `talosctl -n NODE reset --graceful=false --reboot --system-labels-to-wipe=EPHEMERAL`. Then run `talosctl -n NODE bootstrap --recover-from=salvaged.db` for one of them."))},
		{name: "kOps", dir: "/etc/kubernetes/pki/etcd-manager-main", ownsMembers: true, wayOut: salvageSteps("kOps",
			i18n.Textf("On every control plane node, move the manifest of etcd-manager for main out of /etc/kubernetes/manifests, and copy the directory that contains member/ from its volume in /mnt to one machine."),
			i18n.Textf("In the state store, copy the newest directory in backups/etcd/main to a new NAME, and replace its etcd.backup.gz with salvaged.db, compressed with gzip. Run `etcd-manager-ctl --backup-store=STORE/backups/etcd/main restore-backup NAME`, and put the manifests back."))},
		{name: "OpenShift", dir: "/etc/kubernetes/static-pod-resources/etcd-certs", ownsMembers: true, wayOut: salvageSteps("OpenShift",
			i18n.Textf("On every control plane node, move etcd-pod.yaml out of /etc/kubernetes/manifests, and copy /var/lib/etcd to one machine."),
			i18n.Textf("In a copy of a directory from cluster-backup.sh, overwrite snapshot_*.db with salvaged.db, and keep that file's name. Then follow \"Restoring to a previous cluster state\" in OpenShift's documentation, which runs `cluster-restore.sh DIR`."))},
		{name: "MicroK8s", dir: "/var/snap/microk8s/current/var/kubernetes/backend",
			wayOut: i18n.Textf("MicroK8s keeps its data in dqlite, which Salvor cannot read. Copy that directory on every node, and then follow https://microk8s.io/docs/restore-quorum")},
	}
}

// salvageSteps returns the steps that end in a distribution's own restore.
func salvageSteps(name string, copyDataDirs, restore i18n.Text) i18n.Text {
	return i18n.Textf("If etcd has lost quorum or data, Salvor can make a snapshot for the restore of %[1]s. These steps have not been tested on %[1]s:\n"+
		"1. %[2]s\n"+
		"2. Run `salvor snapshot salvage COPY... --to salvaged.db`. If no data dir is left, pass a backup instead.\n"+
		"3. Run `salvor snapshot check salvaged.db`.\n"+
		"4. %[3]s", name, copyDataDirs, restore)
}
