package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Startable reports whether a member with intact files could be started: its disk is writable, and
// no finding on its host prevents the start. Whether that is safe is for cluster.Config.CheckStart to say.
func Startable(v view.Cluster, m view.Member, findings []Finding) bool {
	if DiskBlocksStart(m) {
		return false
	}
	for _, f := range findings {
		ofNeighbor := f.Subject != m.Config.Name && f.Subject != m.Config.Host && v.Member(f.Subject).Config.Name != "" // another member
		if HostOf(v, f.Subject) != m.Config.Host || ofNeighbor || f.Confidence == Possible {
			continue
		}
		switch f.Code {
		case DataDirUnmounted, WipedRejoin, LogLostEntries, AlreadyBootstrapped, EtcdBadFlag, EtcdDowngrade, PortInUse, EtcdPermission, EtcdTLSFile, AddressNotHere, SameIDOtherHistory, EtcdOldStore, Defragmenting, TokenMissing, DBLocked:
			return false
		case StartFailed:
			if len(f.CausedBy) == 0 { // otherwise its cause decides
				return false
			}
		case PortUnreachable, LinkBroken:
			if f.Link == cluster.LinkEtcd {
				return false
			}
		case MemberStuck:
			if slices.Contains(f.CausedBy, DiskSlow) {
				return false
			}
		case KubeletDown:
			if m.Config.Run.StaticPod != "" && !kubeletIdle(v, m.Config.Host) {
				return false
			}
		case RuntimeDown, ManifestBroken, ManifestMissing, ManifestDuplicate, ManifestFiles, NodeDiskFull:
			if m.Config.Run.StaticPod != "" {
				return false
			}
		case ImageMissing:
			if m.Config.Run.StaticPod != "" && mayLackImage(v, m) {
				return false
			}
		}
	}
	return true
}

// kubeletIdle reports whether a host's kubelet is stopped but can be started, because it has neither
// failed nor been masked. A plan that starts a static pod also starts the kubelet.
func kubeletIdle(v view.Cluster, host string) bool {
	k, _ := kubeHostNamed(v, host)
	kubelet := k.facts.Kubelet
	return kubelet.OK && kubelet.Value.Active == "inactive" && (kubelet.Value.Load == "" || kubelet.Value.Load == "loaded")
}

// PartlyObserved returns the hosts and members for which an essential fact could not be read, so a
// fault may have been missed. Logs are essential only where nothing else can explain a symptom.
func PartlyObserved(v view.Cluster) []string {
	var out []string
	reported := map[string]bool{}
	for _, h := range v.Facts.Hosts {
		if h.Reached.OK && len(h.ResetFiles()) > 0 { // a host that was reset has nothing left to read
			reported[h.Name] = true
			for _, m := range h.Members {
				reported[m.Name] = true
			}
		}
	}
	essential := []Need{NeedKubernetes, NeedManifests, NeedKubeCerts, NeedIdentity, NeedKubelet, NeedRuntime, NeedEncryption,
		NeedFileSystems, NeedAddresses, NeedHash, NeedLinearizable, NeedMembers, NeedAlarms, NeedCertificates, NeedSpace, NeedMount, NeedSetup}
	if v.Facts.Config.Embedded() { // a server's settings take the place of the manifests
		essential = append(essential, NeedStart)
	}
	for _, n := range essential {
		for _, m := range missingFacts(v, n) {
			if !reported[m.subject] {
				reported[m.subject] = true
				out = append(out, m.subject)
			}
		}
	}
	for _, h := range v.Facts.Hosts {
		incomplete := slices.Contains(history.HostsWithUnreadCopies(v), h.Name) || kubeletSilentWithoutLog(h)
		for _, m := range h.Members {
			mayLackDB := m.Process.Value.DBDeleted && !m.Disk.OK
			incomplete = incomplete || mayLackDB
		}
		for _, a := range h.Node.APIServers {
			incomplete = incomplete || a.Layer == ""
		}
		for _, s := range h.Snapshots {
			incomplete = incomplete || view.IsUnread(s) && !view.IsDanglingLink(s) && !s.Stray && !v.NoNeedToRead(s) // it could reveal a newer history
		}
		if incomplete && !reported[h.Name] {
			reported[h.Name] = true
			out = append(out, h.Name)
		}
	}
	unchecked, _ := Unchecked(v)
	for _, host := range unchecked {
		if !reported[host] {
			reported[host] = true
			out = append(out, host)
		}
	}
	return append(out, unobservedAPIs(v, reported)...)
}

// kubeletSilentWithoutLog reports whether a kubelet does not respond and its log is unreadable. Only
// the log can tell whether it is still starting, or the cluster rejects it.
func kubeletSilentWithoutLog(h cluster.HostFacts) bool {
	answers := h.Node.Kubernetes.Value.Kubelet.Value.Answers
	unreadable := slices.ContainsFunc(h.Node.Logs, func(l cluster.LogFacts) bool { return !l.Signs.OK })
	read := slices.ContainsFunc(h.Node.Logs, func(l cluster.LogFacts) bool { return l.Component == "kubelet" && l.Signs.OK })
	return answers.OK && !answers.Value && unreadable && !read
}

// unobservedAPIs returns the hosts that could not read objects from the API, if no other host could
// either, and the URLs that the coordinator could not probe. It skips the names in reported.
func unobservedAPIs(v view.Cluster, reported map[string]bool) []string {
	var out []string
	answered := len(objectsByHost(v)) > 0
	for _, h := range v.Facts.Hosts {
		if h.Reached.OK && !answered && h.Node.Objects.Why != "" && !reported[h.Name] {
			out = append(out, h.Name)
		}
	}
	for _, a := range v.Facts.Outside {
		if a.Layer == "" && !reported[a.URL] {
			reported[a.URL] = true
			out = append(out, a.URL)
		}
	}
	return out
}
