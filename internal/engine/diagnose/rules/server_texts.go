package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// serverSuffix ends the ID of a message's variant for embedded members.
const serverSuffix = ".embedded"

// ServerVariant returns a message's variant for embedded members, or t if it has none.
func ServerVariant(t i18n.Text) i18n.Text {
	if variant, ok := messagesByID()[t.Key+serverSuffix]; ok {
		return t.As(variant)
	}
	return t
}

// variant replaces one text of some rules, because the original assumes kubeadm or separate processes.
type variant struct {
	part  part
	codes []Code
	text  string
}

// serverVariants returns the variants of the rules' texts, of the advice and of the verification.
func serverVariants(all []rule) (out []i18n.Message) {
	for _, v := range append(serverRepairs(), serverDescriptions()...) {
		for _, r := range all {
			if slices.Contains(v.codes, r.code) {
				m := r.message(v.part, v.text)
				m.ID += serverSuffix
				out = append(out, m)
			}
		}
	}
	return append(out, []i18n.Message{
		{ID: "allow.renew-certificates" + serverSuffix,
			Format: "Check the clock, then restart one server at a time. k3s renews its certificates when it starts, but not its CAs."},
		{ID: "allow.choose-source.blocked-tie" + serverSuffix,
			Format: "%s To compare them, stop k3s on both servers first."},
		{ID: "forbid.force-new-cluster.tail" + serverSuffix,
			Format: "Do not run `k3s server --cluster-reset`: it keeps only that server's data, which may lack acknowledged writes."},
		{ID: "verify.pods-held-up" + serverSuffix,
			Format: "Pods are NotReady although their containers are ready, so Services do not use them: %s. Restart k3s or k3s-agent on these nodes, one server at a time; pods keep running."},
		{ID: "verify.nodes-missing" + serverSuffix,
			Format: "Some nodes have not come back: %s. Check `journalctl -u k3s -u k3s-agent` on them."},
		{ID: "verify.next-start" + serverSuffix,
			Format: "Every member will next start with its current data dir and without cluster-reset."},
	}...)
}

func serverRepairs() []variant {
	return []variant{
		{partRepair, []Code{CertExpired, CertExpiring, APIEtcdClientExpired, APICertExpired, APIClientExpired, KubeletCertExpired, KubeconfigExpired, FrontProxyExpired, KubeCertExpiring, ComponentCertExpired},
			"Check the clock, then run `salvor cluster certs renew`. k3s renews its certificates when it restarts. If servers are down, run `salvor recover`."},
		{partRepair, []Code{CAExpired},
			"Follow k3s's procedure for `k3s certificate rotate-ca`. Do not edit the CA files in place: k3s then refuses to start."},
		{partRepair, []Code{CADiffers, EtcdCADiffers, FrontProxyDiffers, SAKeyDiffers, EncryptionDiffers, CertNotIssuedByCA, KubeconfigOtherCA, TokenRejected, APICannotDecrypt},
			"The cluster's keys are stored in etcd. Stop k3s on the server whose files differ, and run `salvor recover`, which restores them from there. After a key rotation, restart each server and agent."},
		{partRepair, []Code{APIDown, APIEtcdUnreachable, KubeletDown, RuntimeDown, ClientsUnauthorized},
			"Read the end of `journalctl -u k3s` (on an agent, `-u k3s-agent`), fix the cause, and restart that unit. Pods keep running."},
		{partRepair, []Code{APIBadFlag, EtcdBadFlag},
			"Correct the flag in k3s's unit, or in config.yaml or config.yaml.d under /etc/rancher/k3s. Then restart k3s."},
		{partRepair, []Code{RBACMissing, RVRegressed, ControllersFight},
			"Restart k3s on one server at a time, then on the agents."},
		{partRepair, []Code{QuotaFullOfData},
			"`salvor recover` compacts first. If the db is still full, add `quota-backend-bytes=SIZE` to `etcd-arg` in k3s's configuration, and restart one server at a time. Then delete the objects that keep growing."},
		{partRepair, []Code{VersionHazard, VersionRace, VersionZombies},
			"etcd is part of k3s, so upgrade k3s to its latest patch release."},
		{partRepair, []Code{BackupNone, BackupStale},
			"Run `salvor protect`, or save a snapshot with `k3s etcd-snapshot save`. Copy it to another host together with the server token."},
		{partRepair, []Code{ForceLeft},
			"Run `salvor recover`, or remove `cluster-reset` and `cluster-reset-restore-path` from these files yourself."},
		{partRepair, []Code{NodeReset},
			"Install the same k3s version with INSTALL_K3S_SKIP_START=true, then run `salvor recover`."},
	}
}

func serverDescriptions() []variant {
	return []variant{
		{partWrong, []Code{AddressNotHere, AddressOutdated, AllMembersLost, CADiffers, KubeletCertExpired, KubeletDown, RuntimeDown, NodeDiskFull, LearnerUnstarted, KubeconfigExpired, ClientsUnauthorized},
			"Running k3s-uninstall.sh: it deletes the data, the snapshots and the token."},
		{partFinding, []Code{ForceLeft},
			"{subject}: `cluster-reset` is still set in {files}. k3s resets the cluster or exits at every start."},
		{partFinding, []Code{NodeReset},
			"k3s is not installed on {subject}: its unit and its keys are gone."},
		{partFinding, []Code{SingleMemberBoot},
			"{subject} has become a separate cluster of one server, at revision {revision}. The other servers' cluster has {voters} {member|members} and revision {highest} or higher."},
		{partFinding, []Code{KubeletDown},
			"{subject}: {unit} is not running ({state}), so the node has no kubelet. Its pods keep running."},
		{partFinding, []Code{KubeletCertExpired},
			"{subject}: the kubelet's client certificate {file} expired at {to} (the clock says {clock})."},
	}
}
