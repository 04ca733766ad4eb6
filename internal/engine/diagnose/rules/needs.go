package rules

import "github.com/salvor-project/salvor/internal/base/i18n"

// Need names a kind of fact.
type Need string

// The kinds of facts that rules need.
const (
	NeedHost         Need = "host"
	NeedClock        Need = "clock"
	NeedProcess      Need = "process"
	NeedDisk         Need = "disk"
	NeedLog          Need = "log"
	NeedDB           Need = "db"
	NeedLive         Need = "live"
	NeedLinearizable Need = "linearizable"
	NeedMembers      Need = "members"
	NeedAlarms       Need = "alarms"
	NeedHash         Need = "hash"
	NeedSpace        Need = "space"
	NeedMount        Need = "mount"
	NeedFileSystems  Need = "file-systems"
	NeedCertificates Need = "certificates"
	NeedMetrics      Need = "metrics"
	NeedLogs         Need = "logs"
	NeedKernel       Need = "kernel"
	NeedKubernetes   Need = "kubernetes"
	NeedManifests    Need = "manifests"
	NeedKubeCerts    Need = "kube-certificates"
	NeedIdentity     Need = "identity"
	NeedKubelet      Need = "kubelet"
	NeedRuntime      Need = "runtime"
	NeedEncryption   Need = "encryption"
	NeedAPIServers   Need = "api-servers"
	NeedAddresses    Need = "addresses"
	NeedSnapshots    Need = "snapshots"
	NeedPlaces       Need = "snapshot-places"
	NeedHazards      Need = "hazards"
	NeedVault        Need = "vault"
	NeedObjects      Need = "objects"
	NeedPods         Need = "pods"
	NeedOutside      Need = "outside"
	NeedPressure     Need = "pressure"
	NeedRuns         Need = "runs"
	NeedHealth       Need = "health"
	NeedImages       Need = "images"
	NeedNeighbours   Need = "neighbours"
	NeedStart        Need = "next-start"
	NeedSetup        Need = "setup"
)

// Text returns the display name of the fact.
func (n Need) Text() i18n.Text {
	switch n {
	case NeedHost:
		return i18n.Textf("the host's reachability and clock")
	case NeedClock:
		return i18n.Textf("the host's clocks and their synchronization")
	case NeedProcess:
		return i18n.Textf("the member's process")
	case NeedDisk:
		return i18n.Textf("the data dir")
	case NeedLog:
		return i18n.Textf("the write-ahead log")
	case NeedDB:
		return i18n.Textf("the db")
	case NeedLive:
		return i18n.Textf("the running member's status")
	case NeedLinearizable:
		return i18n.Textf("a linearizable read")
	case NeedMembers:
		return i18n.Textf("each member's member list")
	case NeedAlarms:
		return i18n.Textf("the alarms")
	case NeedHash:
		return i18n.Textf("the members' hashes at one revision")
	case NeedSpace:
		return i18n.Textf("the file systems of the data dir and WAL")
	case NeedMount:
		return i18n.Textf("mounts, fstab and units")
	case NeedSetup:
		return i18n.Textf("the node's programs and their files")
	case NeedStart:
		return i18n.Textf("the flags that each member would next start with")
	case NeedFileSystems:
		return i18n.Textf("the other file systems")
	case NeedCertificates:
		return i18n.Textf("the members' certificates, on disk and as served")
	case NeedMetrics:
		return i18n.Textf("the member's metrics")
	case NeedLogs:
		return i18n.Textf("the current and previous logs")
	case NeedKernel:
		return i18n.Textf("the kernel log")
	case NeedKubernetes:
		return i18n.Textf("the Kubernetes files")
	case NeedManifests:
		return i18n.Textf("the static pod manifests")
	case NeedKubeCerts:
		return i18n.Textf("the Kubernetes certificates")
	case NeedIdentity:
		return i18n.Textf("the fingerprints of CAs and keys on every control-plane node")
	case NeedKubelet:
		return i18n.Textf("the kubelet's unit, process and port")
	case NeedRuntime:
		return i18n.Textf("the container runtime's unit, process and socket")
	case NeedEncryption:
		return i18n.Textf("the encryption configuration")
	case NeedAPIServers:
		return i18n.Textf("the API servers, queried directly and through the load balancer")
	case NeedAddresses:
		return i18n.Textf("the hosts' IP addresses")
	case NeedSnapshots:
		return i18n.Textf("the snapshot files")
	case NeedPlaces:
		return i18n.Textf("the snapshot directories")
	case NeedHazards:
		return i18n.Textf("the objects in the data")
	case NeedVault:
		return i18n.Textf("the vault's backups and their test restores")
	case NeedObjects:
		return i18n.Textf("nodes, endpoints, PVCs, webhooks and pods in the API")
	case NeedPods:
		return i18n.Textf("the pods in the container runtime")
	case NeedPressure:
		return i18n.Textf("CPU, disk and memory pressure")
	case NeedRuns:
		return i18n.Textf("how services and containers last exited")
	case NeedHealth:
		return i18n.Textf("etcd's health endpoints")
	case NeedImages:
		return i18n.Textf("the container runtime's images")
	case NeedNeighbours:
		return i18n.Textf("the MAC addresses of the hosts and their neighbours")
	case NeedOutside:
		return i18n.Textf("the load balancer and the API servers, queried from this host")
	}
	return i18n.Verbatim(string(n))
}

// Unjudged is a fact that could not be read, with the checks that could not run without it. Those
// failures are neither detected nor ruled out.
type Unjudged struct {
	Fact    Need   `json:"fact"`
	Subject string `json:"subject"`
	// Why is the reason that the fact could not be read, in English.
	Why string `json:"why"`
	// WhyText is Why as a translatable message. It is absent if Why is the output of another
	// program, or was recorded by an older version.
	WhyText i18n.Text `json:"whyText,omitzero"`
	// Codes lists the findings that could not be checked.
	Codes []Code `json:"codes"`
	// Skipped is true if the fact was left out on purpose, and nothing failed.
	Skipped bool `json:"skipped,omitempty"`
	// Unavailable is true if such a host never provides the fact.
	Unavailable bool `json:"unavailable,omitempty"`
}

// Explain returns why the fact could not be read, for printing.
func (u Unjudged) Explain() i18n.Text { return i18n.Recorded(u.Why, u.WhyText) }
