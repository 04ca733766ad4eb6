package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// fitsLayout reports whether a rule applies, given whether the members are embedded.
func fitsLayout(v view.Cluster, r rule) bool {
	c := v.Facts.Config
	if !c.Embedded() {
		return !r.embedded
	}
	switch r.code {
	case ManifestMissing, UpgradeRunning, ForceInKubeadm, EssentialsMissing, HazardAdmin, DataNotMounted:
		return false
	case APIServesOldCert, RenewalPartial: // the port has a certificate of its own, and each server renews when it restarts
		return false
	case HazardCA, HazardTokens: // the keys are restored from the data
		return false
	case BackupNone, BackupStale, BackupSameDisk:
		// Every server has a snapshot directory. That does not show that the operator relies on it.
		return c.Vault == nil && len(v.Snapshots()) > 0
	}
	return true
}

// serverIsDown reports whether a host has an embedded member that is known not to serve the cluster.
func serverIsDown(v view.Cluster, host string) bool {
	m, ok := v.ServerOn(host)
	return ok && m.State != cluster.StateServing && m.State != cluster.StateUnknown
}

// endedWithServer reports whether a host's runtime belongs to a server or an agent that is down.
func endedWithServer(v view.Cluster, k kubeHost) bool {
	kubelet := k.facts.Kubelet.Value
	return v.Facts.Config.Embedded() && k.facts.Runtime.Value.Unit == kubelet.Unit && (serverIsDown(v, k.host) || chain.ServiceIsDown(kubelet))
}

// foldIntoServers attributes the failures of a server's other parts to that of its member, because
// they are one process. It also selects the texts for servers.
func foldIntoServers(v view.Cluster, all []Finding) []Finding {
	ofOtherParts := []Code{APIDown, APIHangs, APINotReady, APIEtcdUnreachable, ClientsUnauthorized, RBACMissing, RVRegressed, TokenRejected, WebhookDeadlock,
		LeaseLost, NodesNotReady, EndpointsStale, PhantomPods, BalancerUnready, BalancerOther, WipedRejoin, LogLostEntries, AlreadyBootstrapped, MemberRemoved}
	ofChangedKeys := []Code{CADiffers, EtcdCADiffers, FrontProxyDiffers, SAKeyDiffers, EncryptionDiffers, CertNotIssuedByCA, CertKeyMismatch, KubeconfigOtherCA}
	renewedTogether := []Code{APIEtcdClientExpired, APICertExpired, APIClientExpired, KubeletCertExpired, KubeconfigExpired, FrontProxyExpired, ComponentCertExpired}
	for i, f := range all {
		all[i].Text = ServerVariant(f.Text)
		if slices.Contains(ofChangedKeys, f.Code) && isCausedBy(v, all, f, NewerFiles) {
			all[i].CausedBy = append(f.CausedBy, NewerFiles)
		}
		if slices.Contains(renewedTogether, f.Code) && isCausedBy(v, all, f, CertExpired) {
			all[i].CausedBy = append(f.CausedBy, CertExpired)
		}
		if (f.Code == CertWrongName || f.Code == MemberStopped) && isCausedBy(v, all, f, NotAMember) {
			all[i].CausedBy = []Code{NotAMember} // it has issued its certificates for the new address, and listens there
		}
		if len(f.CausedBy) > 0 || !slices.Contains(ofOtherParts, f.Code) {
			continue
		}
		host := HostOf(v, f.Subject)
		for _, cause := range all[:i] {
			on := HostOf(v, cause.Subject)
			related := (on == host || host == "") && serverIsDown(v, on)
			if f.Code == MemberRemoved {
				related = cause.Code == ResetUnfinished // a reset removes the members on the other hosts
			}
			if related && cause.Severity == Critical {
				all[i].CausedBy = []Code{cause.Code}
				break
			}
		}
	}
	return all
}

// findOnServers returns a detector that applies find to each member whose next start is known.
func findOnServers(find func(view.Cluster, view.Member) (args []any, evidence []i18n.Text)) func(view.Cluster) []occurrence {
	return func(v view.Cluster) (out []occurrence) {
		for _, m := range v.Members {
			if args, evidence := find(v, m); m.Facts.Start.OK && len(evidence) > 0 {
				out = append(out, occurrenceOf(m.Config.Name, args, evidence...))
			}
		}
		return out
	}
}
