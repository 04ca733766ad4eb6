apiVersion: v2
name: salvor
description: etcd backups, test restores, log shipping and alerts for a kubeadm control plane
type: application
# packaging/release.sh sets both versions.
version: 0.0.0
appVersion: dev
keywords: [etcd, backup, disaster-recovery]
