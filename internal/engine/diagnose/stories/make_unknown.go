package stories

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

func setUnknown[T any](k *cluster.Known[T]) { *k = cluster.Unknown[T]("not observed") }

// MakeUnknown makes one kind of fact unknown on one host. It reports false if the host has no such fact.
func (w *World) MakeUnknown(n diagnose.Need, host int) bool {
	if n == diagnose.NeedOutside && host != 0 {
		return false
	}
	if n == diagnose.NeedVault {
		if host != 0 || !w.Facts.Backups.OK {
			return false
		}
		setUnknown(&w.Facts.Backups)
		return true
	}
	if n == diagnose.NeedOutside { // these facts belong to the coordinator, not to a host
		for i, a := range w.Facts.Outside {
			w.Facts.Outside[i] = cluster.APIServer{URL: a.URL, Direct: a.Direct, Named: a.Named, Why: "not observed"}
		}
		return len(w.Facts.Outside) > 0
	}
	h := &w.Facts.Hosts[host]
	if !h.Reached.OK {
		return false
	}
	if n == diagnose.NeedHost {
		*h = cluster.HostFacts{Name: h.Name, Reached: cluster.Unknown[cluster.HostInfo]("not observed")}
		return true
	}
	did := false
	for i := range h.Members {
		did = unknownMemberFact(&h.Members[i], n) || did
	}
	return unknownHostFact(h, n) || did
}

func unknownMemberFact(m *cluster.MemberFacts, n diagnose.Need) bool {
	live, disk := m.Live.OK, m.Disk.OK
	switch n {
	case diagnose.NeedProcess:
		setUnknown(&m.Process)
	case diagnose.NeedDisk:
		setUnknown(&m.Disk)
	case diagnose.NeedLive:
		setUnknown(&m.Live)
	case diagnose.NeedSpace:
		setUnknown(&m.Space)
		setUnknown(&m.WALSpace)
	case diagnose.NeedMount:
		setUnknown(&m.Mount)
	case diagnose.NeedStart:
		setUnknown(&m.Start)
	case diagnose.NeedMetrics:
		setUnknown(&m.Metrics)
	case diagnose.NeedHazards:
		setUnknown(&m.Hazards)
	case diagnose.NeedHealth:
		for i := range m.Health {
			setUnknown(&m.Health[i].Health)
			setUnknown(&m.Health[i].Live)
			setUnknown(&m.Health[i].Ready)
		}
		return len(m.Health) > 0
	case diagnose.NeedCertificates:
		for i := range m.Certificates {
			setUnknown(&m.Certificates[i])
		}
	case diagnose.NeedLog:
		setUnknown(&m.Disk.Value.Log)
		return disk
	case diagnose.NeedDB:
		setUnknown(&m.Disk.Value.DB)
		return disk
	case diagnose.NeedLinearizable:
		setUnknown(&m.Live.Value.Linearizable)
		return live
	case diagnose.NeedMembers:
		setUnknown(&m.Live.Value.Members)
		return live
	case diagnose.NeedAlarms:
		setUnknown(&m.Live.Value.Alarms)
		return live
	case diagnose.NeedHash:
		setUnknown(&m.Live.Value.HashKV)
		setUnknown(&m.Live.Value.CommonHash)
		return live
	default:
		return false
	}
	return true
}

func unknownHostFact(h *cluster.HostFacts, n diagnose.Need) bool {
	node := &h.Node
	switch n {
	case diagnose.NeedClock:
		setUnknown(&node.Clock)
	case diagnose.NeedAddresses:
		setUnknown(&node.Addresses)
	case diagnose.NeedKernel:
		setUnknown(&node.Kernel)
	case diagnose.NeedKubernetes:
		setUnknown(&node.Kubernetes)
	case diagnose.NeedFileSystems:
		for i := range node.FileSystems {
			setUnknown(&node.FileSystems[i])
		}
	case diagnose.NeedLogs:
		for i := range node.Logs {
			setUnknown(&node.Logs[i].Signs)
		}
	case diagnose.NeedSnapshots:
		for i := range h.Snapshots {
			setUnknown(&h.Snapshots[i].DB)
			h.Snapshots[i].Trailer, h.Snapshots[i].Damage = "", nil
		}
		return len(h.Snapshots) > 0
	case diagnose.NeedPlaces:
		for i := range node.Places {
			setUnknown(&node.Places[i].Files)
			setUnknown(&node.Places[i].Parts)
		}
		return len(node.Places) > 0
	case diagnose.NeedPods:
		setUnknown(&node.Pods)
	case diagnose.NeedPressure:
		setUnknown(&node.Pressure)
	case diagnose.NeedRuns:
		had := node.Units.OK || node.Containers.OK
		setUnknown(&node.Units)
		setUnknown(&node.Containers)
		return had
	case diagnose.NeedNeighbours:
		had := node.Neighbours.OK || node.Hardware.OK
		setUnknown(&node.Neighbours)
		setUnknown(&node.Hardware)
		return had
	case diagnose.NeedObjects:
		setUnknown(&node.Objects)
	case diagnose.NeedHazards:
		for i := range h.Snapshots {
			setUnknown(&h.Snapshots[i].Hazards)
		}
		return len(h.Snapshots) > 0
	default:
		return unknownKubeFact(node, n)
	}
	return true
}

func unknownKubeFact(node *cluster.NodeFacts, n diagnose.Need) bool {
	k := &node.Kubernetes.Value
	switch n {
	case diagnose.NeedManifests:
		setUnknown(&k.Manifests)
		setUnknown(&k.DisabledManifests)
		setUnknown(&node.DisabledUnits)
	case diagnose.NeedKubelet:
		setUnknown(&k.Kubelet)
	case diagnose.NeedRuntime:
		setUnknown(&k.Runtime)
	case diagnose.NeedEncryption:
		setUnknown(&k.Encrypt)
	case diagnose.NeedImages:
		had := k.Images.OK
		setUnknown(&k.Images)
		return had
	case diagnose.NeedKubeCerts:
		for i := range k.Certs {
			k.Certs[i].Certificate = cluster.Unknown[cluster.Certificate]("not observed")
			k.Certs[i].Issued, k.Certs[i].KeyFits = cluster.Known[bool]{}, cluster.Known[bool]{}
		}
		k.Served = nil
	case diagnose.NeedIdentity:
		for i := range k.Identity {
			setUnknown(&k.Identity[i].Digest)
		}
	case diagnose.NeedAPIServers:
		for i := range node.APIServers {
			a := &node.APIServers[i]
			*a = cluster.APIServer{URL: a.URL, Direct: a.Direct, Named: a.Named, Why: "not observed"}
		}
	default:
		return false
	}
	return true
}

// Needs returns the kinds of facts that MakeUnknown is tested with.
func Needs() []diagnose.Need {
	return []diagnose.Need{diagnose.NeedHost, diagnose.NeedClock, diagnose.NeedProcess, diagnose.NeedDisk, diagnose.NeedLog, diagnose.NeedDB, diagnose.NeedLive,
		diagnose.NeedLinearizable, diagnose.NeedMembers, diagnose.NeedAlarms, diagnose.NeedHash, diagnose.NeedSpace, diagnose.NeedMount, diagnose.NeedFileSystems,
		diagnose.NeedCertificates, diagnose.NeedMetrics, diagnose.NeedLogs, diagnose.NeedKernel, diagnose.NeedKubernetes, diagnose.NeedManifests,
		diagnose.NeedKubeCerts, diagnose.NeedIdentity, diagnose.NeedKubelet, diagnose.NeedRuntime, diagnose.NeedEncryption, diagnose.NeedAPIServers,
		diagnose.NeedAddresses, diagnose.NeedSnapshots, diagnose.NeedPlaces, diagnose.NeedHazards, diagnose.NeedVault,
		diagnose.NeedObjects, diagnose.NeedPods, diagnose.NeedOutside, diagnose.NeedPressure,
		diagnose.NeedRuns, diagnose.NeedHealth, diagnose.NeedImages, diagnose.NeedNeighbours}
}
