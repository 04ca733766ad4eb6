package e2e

import (
	"slices"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// machineFaults returns the faults of machines and of the Kubernetes components on them.
func machineFaults(b *bench) []fault {
	p, m := b.controlPlanes(), b.members()
	var all []fault
	add := func(f fault) { all = append(all, f) }
	add(fault{name: "balancer down", breakArgs: []string{"cut-vip"}, want: rules.BalancerDown, scenario: diagnose.Degraded, allowed: diagnose.ActRepair, forbidden: diagnose.ActWrong})
	add(fault{name: "balancer unplugged", breakArgs: []string{"cut-vip", "how=link"}, want: rules.BalancerDown, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "kubelet stopped", breakArgs: []string{"stop-unit", p[1], "unit=kubelet"}, want: rules.KubeletDown, subject: p[1], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "kubelet masked", breakArgs: []string{"mask-unit", p[2], "unit=kubelet"}, want: rules.KubeletDown, subject: p[2], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	for i, why := range [][2]string{{"flag", "unknown flag: --network-plugin"}, {"cgroup", "using cgroup v1"}, {"swap", "running with swap on"}} {
		add(fault{name: "kubelet refuses " + why[0], breakArgs: []string{"refuse-kubelet", p[i], "for=" + why[0]}, want: rules.KubeletRefuses, subject: p[i], evidence: why[1],
			scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	}
	add(fault{name: "containerd stopped", breakArgs: []string{"stop-unit", p[2], "unit=containerd"}, want: rules.RuntimeDown, subject: p[2], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "containerd's database", breakArgs: []string{"corrupt-containerd-meta", p[0]}, want: rules.RuntimeDBDamaged, subject: p[0], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "kubelet's certificate expired", breakArgs: []string{"expire-certs", p[2], "of=kubelet"}, want: rules.KubeletCertExpired, subject: p[2], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "kubeconfigs expired", breakArgs: []string{"expire-certs", p[1], "of=kubeconfig"}, want: rules.KubeconfigExpired, subject: p[1], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "API server's certificate expired", breakArgs: []string{"expire-certs", p[0], "of=apiserver"}, want: rules.APICertExpired, subject: p[0], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "CA of one master", breakArgs: []string{"swap-keys", p[2], "of=ca"}, want: rules.CADiffers, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "service-account key of one master", breakArgs: []string{"swap-keys", p[1], "of=service-account", "kill=kube-apiserver"}, want: rules.SAKeyDiffers, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "front-proxy CA of one master", breakArgs: []string{"swap-keys", p[0], "of=front-proxy-ca"}, want: rules.FrontProxyDiffers})
	add(fault{name: "manifest broken", breakArgs: []string{"break-manifest", p[1], "pod=kube-apiserver"}, want: rules.ManifestBroken, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "manifest deleted", breakArgs: []string{"delete-manifest", p[2], "pod=kube-apiserver"}, want: rules.ManifestMissing, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "all API servers' manifests deleted", breakArgs: append([]string{"delete-manifest"}, append(p, "pod=kube-apiserver")...), want: rules.ManifestMissing, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "manifest backed up in place", breakArgs: []string{"backup-manifest-in-place", p[0], "pod=kube-scheduler"}, want: rules.ManifestDuplicate, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "bad flag", breakArgs: []string{"bad-flag", p[2], "pod=kube-apiserver"}, want: rules.APIBadFlag, subject: p[2], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "all API servers frozen", breakArgs: append([]string{"freeze"}, append(p, "process=kube-apiserver")...), want: rules.APIHangs, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "image missing", breakArgs: []string{"remove-image", p[1], "image=kube-scheduler"}, want: rules.ImageMissing, subject: p[1], scenario: diagnose.Degraded, allowed: diagnose.ActRepair,
		do: func(b *bench) { _, _ = b.on(p[1], "pkill -x kube-scheduler") }})
	add(fault{name: "etcd frozen", breakArgs: []string{"freeze", p[2]}, want: rules.MemberStuck, subject: m[2]})
	add(fault{name: "partition both ways", breakArgs: []string{"partition", p[2]}, want: rules.MemberIsolated, cause: rules.PortUnreachable, subject: p[2], scenario: diagnose.Degraded, allowed: diagnose.ActRepair, forbidden: diagnose.ActForceNew})
	add(fault{name: "partition inwards", breakArgs: []string{"partition", p[1], "direction=in"}, want: rules.MemberIsolated, cause: rules.PortUnreachable, subject: p[1], forbidden: diagnose.ActForceNew})
	add(fault{name: "partition outwards", breakArgs: []string{"partition", p[0], "direction=out"}, want: rules.MemberIsolated, cause: rules.PortUnreachable, subject: p[0], forbidden: diagnose.ActForceNew})
	add(fault{name: "etcd's alarm", breakArgs: []string{"raise-alarm", p[0]}, want: rules.NoSpaceAlarm, scenario: diagnose.NoSpace, allowed: diagnose.ActCompact, forbidden: diagnose.ActDisarmFirst})
	add(fault{name: "webhook", do: webhook, undo: noWebhook, want: rules.WebhookDeadlock, cause: rules.HookBackendDown, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "encryption key lost", breakArgs: []string{"lose-encryption-key", p[2]}, want: rules.APICannotDecrypt, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "disk full", breakArgs: []string{"fill-disk", p[1]}, want: rules.DiskFull, subject: m[1], allowed: diagnose.ActFreeSpace})
	add(fault{name: "disk read-only", breakArgs: []string{"read-only", p[2]}, want: rules.DiskReadOnly, subject: m[2]})
	add(fault{name: "machine without power", breakArgs: []string{"power-cut", p[0]}, want: rules.HostUnreachable, subject: p[0]})
	return all
}

// externalFaults returns the faults of an etcd that systemd runs, and those machine faults whose
// diagnosis depends on the layout.
func externalFaults(b *bench) []fault {
	p, m := b.controlPlanes(), b.members()
	all := []fault{
		{name: "etcd stopped", breakArgs: []string{"stop-unit", p[1], "unit=etcd"}, want: rules.MemberStopped, subject: m[1], scenario: diagnose.Stopped, allowed: diagnose.ActStart},
		{name: "etcd masked", breakArgs: []string{"mask-unit", p[2], "unit=etcd"}, want: rules.MemberStopped, subject: m[2]},
		{name: "etcd's certificates expired", breakArgs: []string{"expire-certs", p[0], "of=etcd"}, want: rules.CertExpired, subject: m[0], scenario: diagnose.CertsExpired, allowed: diagnose.ActRenewCerts},
		{name: "setting that etcd refuses", breakArgs: []string{"bad-setting", p[1]}, want: rules.EtcdBadFlag, subject: m[1], evidence: "ETCD_HEARTBEAT_INTERVAL", allowed: diagnose.ActRepair},
	}
	differs := []string{"etcd frozen", "partition both ways", "partition inwards", "partition outwards", "etcd's alarm", "disk full", "disk read-only", "machine without power",
		"kubelet stopped", "containerd stopped", "API server's certificate expired", "manifest deleted", "bad flag", "all API servers frozen", "encryption key lost", "balancer down"}
	for _, f := range machineFaults(b) {
		if slices.Contains(differs, f.name) {
			all = append(all, f)
		}
	}
	return all
}

// staticPodFaults returns the faults of an etcd that runs as a static pod.
func staticPodFaults(b *bench) []fault {
	p := b.controlPlanes()
	return []fault{
		{name: "etcd's manifest broken", breakArgs: []string{"break-manifest", p[2]}, want: rules.ManifestBroken, scenario: diagnose.Degraded, allowed: diagnose.ActRepair},
		{name: "etcd's flag", breakArgs: []string{"bad-flag", p[0], "pod=etcd", "flag=--experimental-nonsense=1"}, want: rules.EtcdBadFlag, subject: p[0], allowed: diagnose.ActRepair},
		{name: "etcd's CA of one master", breakArgs: []string{"swap-keys", p[1], "of=etcd-ca"}, want: rules.EtcdCADiffers, allowed: diagnose.ActRepair},
		{name: "peer certificate expired", breakArgs: []string{"expire-certs", p[2], "of=etcd-peer"}, want: rules.CertExpired, subject: p[2], scenario: diagnose.CertsExpired, allowed: diagnose.ActRenewCerts},
		{name: "server certificate expired", breakArgs: []string{"expire-certs", p[1], "of=etcd-server"}, want: rules.CertExpired, subject: p[1], allowed: diagnose.ActRenewCerts},
		{name: "API server's etcd client certificate expired", breakArgs: []string{"expire-certs", p[0], "of=etcd-client"}, want: rules.APIEtcdClientExpired, subject: p[0], allowed: diagnose.ActRepair},
		{name: "all of etcd's certificates expired", breakArgs: append([]string{"expire-certs"}, append(p, "of=etcd")...), want: rules.CertExpired, scenario: diagnose.CertsExpired, allowed: diagnose.ActRenewCerts, independent: []rules.Code{rules.APIEtcdClientExpired}},
	}
}
