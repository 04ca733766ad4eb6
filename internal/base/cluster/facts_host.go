package cluster

import (
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// NodeFacts is what was observed on a host apart from its etcd members: clock, disks, logs, and
// Kubernetes files and processes. Each part can be unknown independently. A part that is unknown
// without an explanation was not requested.
type NodeFacts struct {
	Clock       Known[ClockFacts]   `json:"clock"`
	FileSystems []Known[FileSystem] `json:"fileSystems,omitempty"`
	// Addresses lists the IP addresses of the host's interfaces.
	Addresses Known[[]string] `json:"addresses"`
	// NoARPAddresses lists the Addresses on loopback and dummy devices for which the host does not answer ARP or
	// NDP. Several hosts may share such an address.
	NoARPAddresses []string `json:"quiet,omitempty"`
	// Kernel lists the causes identified in the kernel log.
	Kernel Known[[]LogMatch] `json:"kernel"`
	// Logs lists the causes identified in each component's log.
	Logs []LogFacts `json:"logs,omitempty"`
	// AddressUse describes the addresses and the node name in the host's files.
	AddressUse Known[AddressFacts] `json:"addressUse,omitzero"`
	// Kubernetes is not OK if the Kubernetes directory could not be read.
	Kubernetes Known[KubernetesFacts] `json:"kubernetes"`
	// APIServers has the results of probing the API servers from this host.
	APIServers []APIServer `json:"apiServers,omitempty"`
	// DisabledUnits lists the drop-ins with which Salvor keeps systemd units from starting.
	// UnitsDisabledBy is the case that installed them, according to the journals mirrored on this host.
	// It is empty if no journal records that.
	DisabledUnits   Known[[]string] `json:"fences,omitzero"`
	UnitsDisabledBy string          `json:"fencedBy,omitempty"`
	// Objects is the state of selected API objects, queried from this host with a local kubeconfig.
	Objects Known[APIObjects] `json:"objects,omitzero"`
	// Client is the result of using the API as a client on this host. Only control plane nodes check that.
	Client Known[ClientCheck] `json:"client,omitzero"`
	// Setup describes the node's programs, and what has changed since they last worked.
	Setup Known[SetupFacts] `json:"setup,omitzero"`
	// Versions has the versions of the Kubernetes programs that systemd starts, such as the kubelet, by name.
	Versions map[string]string `json:"versions,omitempty"`
	// Upgraded is when kubeadm last replaced a manifest, by the host's clock. It is absent if that is unknown.
	Upgraded time.Time `json:"upgraded,omitzero"`
	// Network is present only if something fails on the host.
	Network Known[NetworkFacts] `json:"network,omitzero"`
	// Usage describes each of FileSystems that is full.
	Usage []DiskUsage `json:"usage,omitempty"`
	// Pods lists the pods that are running in the container runtime.
	Pods Known[[]RunningPod] `json:"pods,omitzero"`
	// Places describes the snapshot locations on this host.
	Places []BackupPlace `json:"places,omitempty"`
	// Pressure is the host's CPU, I/O and memory pressure.
	Pressure Known[PressureFacts] `json:"pressure,omitzero"`
	// Units lists the control plane's systemd services on this host (etcd, kubelet, the runtime,
	// haproxy, keepalived). Containers lists the containers of its static pods, including those that
	// have exited.
	Units      Known[[]Run] `json:"units,omitzero"`
	Containers Known[[]Run] `json:"containers,omitzero"`
	// Neighbours lists the MAC addresses that the cluster's IP addresses resolve to on this host, read
	// right after connecting to them. Hardware lists the MAC addresses of the host's own interfaces.
	Neighbours Known[[]Neighbour] `json:"neighbours,omitzero"`
	Hardware   Known[[]string]    `json:"hardware,omitzero"`
}

// ClockFacts describes the state of a host's clock. The time itself is in HostInfo.Clock.
type ClockFacts struct {
	// Synchronized is true if the kernel reports the clock as synchronized (adjtimex without
	// STA_UNSYNC).
	Synchronized Known[bool] `json:"synchronized"`
	// Booted is when the kernel started.
	Booted time.Time `json:"booted,omitzero"`
	// RTC is the hardware clock, read at the same time as System.
	RTC    Known[time.Time] `json:"rtc"`
	System time.Time        `json:"system"`
}

// FileSystem describes the file system that contains a path relevant to Salvor.
type FileSystem struct {
	Space
	// Role is the purpose of the path: "etcd-data", "etcd-wal", "snapshots", "kubelet", "runtime",
	// "runtime-state", "logs", "root" or "kubernetes".
	Role string `json:"role"`
	// For is the requested path. Space.Path is its nearest existing ancestor, or the path itself.
	For string `json:"for"`
	// Device identifies the file system on its host.
	Device uint64 `json:"device"`
	// MountPoint, Type and Source come from the kernel's mount table.
	MountPoint string `json:"mountPoint,omitempty"`
	Type       string `json:"type,omitempty"`
	Source     string `json:"source,omitempty"`
	// Expected is a mount point at or above For that is configured on the host but not mounted.
	// ExpectedBy is the file that configures it.
	Expected   string `json:"expected,omitempty"`
	ExpectedBy string `json:"expectedBy,omitempty"`
	// ExpectedFor is set to a member's WAL directory if the missing mount belongs to it rather than to
	// For.
	ExpectedFor string `json:"expectedFor,omitempty"`
}

// LogFacts is what was found at the end of one component's log.
type LogFacts struct {
	// Component is "etcd", "kube-apiserver", "kube-controller-manager",
	// "kube-scheduler", "kubelet", "containerd", "load-balancer" or "other".
	Component string `json:"component"`
	// Member is the configured member that the log belongs to. It is empty for other components.
	Member string `json:"member,omitempty"`
	// Source is a file, or "journal:UNIT".
	Source string `json:"source"`
	// Previous is true if the log is from an earlier run of the component.
	Previous bool `json:"previous,omitempty"`
	// Signs lists the causes identified in the log.
	Signs Known[[]LogMatch] `json:"signs"`
	// Fatal is the last line of level fatal or panic, shortened.
	Fatal string `json:"fatal,omitempty"`
	// LastError is etcd's last error, unless that has a cause in Signs.
	LastError LogError `json:"lastError,omitzero"`
	// Oldest is the timestamp of the first line read that has one.
	Oldest time.Time `json:"oldest,omitzero"`
	// Newest is the timestamp of the last line that has one.
	Newest time.Time `json:"newest,omitzero"`
}

// LogError is an error in etcd's log whose cause Salvor does not know.
type LogError struct {
	// Line is shortened and without secrets.
	Line string    `json:"line"`
	At   time.Time `json:"at,omitzero"`
	// Fatal is true if etcd exited with the error.
	Fatal bool `json:"fatal,omitempty"`
	// AfterServing is true if that run of etcd had served clients.
	AfterServing bool `json:"afterServing,omitempty"`
	// InData is true if the error is about the content of etcd's data dir.
	InData bool `json:"inData,omitempty"`
}

// RecentWindow is the period before the last line of a LogMatch in which lines count as one incident.
const RecentWindow = 2 * time.Minute

// LogMatch summarizes the log lines that indicate one cause.
type LogMatch struct {
	Cause Cause `json:"cause"`
	Count int   `json:"count"`
	// Earlier is the number of those lines logged more than two minutes before the last one.
	Earlier int `json:"earlier,omitempty"`
	// Sample is the last such line, shortened and without secrets.
	Sample string `json:"sample"`
	// Names lists the webhook or the pods that the last line refers to.
	Names []string `json:"names,omitempty"`
	// Last is the time of the last line.
	Last time.Time `json:"last,omitzero"`
	// Cleared is true if the cause was checked and is gone, such as a port that is free again.
	Cleared bool `json:"cleared,omitempty"`
}

// KubernetesFacts describes the Kubernetes files and processes on one host. It contains no private
// keys.
type KubernetesFacts struct {
	// Present is false if no sign of Kubernetes was found.
	Present bool `json:"present"`
	// Manifests lists the files in the kubelet's static pod directory.
	Manifests Known[[]Manifest] `json:"manifests"`
	// DisabledManifests lists the manifests that Salvor has moved out of the static pod directory to
	// stop their pods. ManifestsDisabledBy is the case that disabled one of them and did not re-enable
	// it, according to the journals mirrored on this host. It is empty if no journal records that.
	DisabledManifests   Known[[]Manifest] `json:"parked,omitzero"`
	ManifestsDisabledBy string            `json:"parkedBy,omitempty"`
	// Certs lists the certificates on disk.
	Certs []KubeCertificate `json:"certificates,omitempty"`
	// Served lists the certificates that the kubelet, the controller manager and the scheduler present
	// on their ports. After a renewal they can differ from those on disk.
	Served []KubeCertificate `json:"served,omitempty"`
	// Identity lists the fingerprints that must be the same on every control plane host.
	Identity []Fingerprint       `json:"identity,omitempty"`
	Kubelet  Known[ServiceFacts] `json:"kubelet"`
	Runtime  Known[ServiceFacts] `json:"runtime"`
	// Images lists the images needed by the manifests and the pod sandbox, and whether the runtime has
	// them.
	Images  Known[[]Image]         `json:"images,omitzero"`
	Configs []KubeConfig           `json:"kubeconfigs,omitempty"`
	Encrypt Known[EncryptionFacts] `json:"encryption"`
	// Running maps the binary name of each running control plane component to its process. A
	// running upgrade has the key "kubeadm upgrade".
	Running Known[map[string]ProcessInfo] `json:"running"`
	// Restarts describes, as text, how often the kubelet has started each control plane container.
	Restarts Known[map[string]string] `json:"restarts"`
}

// KubeadmUpgrade is the key in KubernetesFacts.Running for `kubeadm upgrade apply` and `kubeadm upgrade node`.
const KubeadmUpgrade = "kubeadm upgrade"

// ProcessInfo describes a running process.
type ProcessInfo struct {
	PID   int       `json:"pid"`
	Since time.Time `json:"since,omitzero"`
	// Command is the command line of a control plane component, without secrets.
	Command []string `json:"command,omitempty"`
}

// Manifest is one file in the static pod directory. The extension does not matter: the kubelet loads
// every file whose name does not begin with a dot.
type Manifest struct {
	Path     string    `json:"path"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified,omitzero"`
	// Pod is not OK if the file is not a valid pod manifest. The explanation is the parser's error.
	Pod Known[StaticPod] `json:"pod"`
}

// StaticPod holds the parts of a manifest that matter to a diagnosis.
type StaticPod struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace,omitempty"`
	Image     string `json:"image,omitempty"`
	// Command is the first container's command and arguments.
	Command []string `json:"command,omitempty"`
	// Missing lists files that a flag refers to and a hostPath mounts, but that do not exist on the
	// host.
	Missing []string `json:"missing,omitempty"`
}

// Flag returns the value of --name=value or --name value in the command.
func (p StaticPod) Flag(name string) (string, bool) {
	long := "--" + name
	for i, a := range p.Command {
		switch {
		case a == long && i+1 < len(p.Command):
			return p.Command[i+1], true
		case strings.HasPrefix(a, long+"="):
			return a[len(long)+1:], true
		}
	}
	return "", false
}

// KubeCertificate is one certificate of the control plane, on disk, inside a
// kubeconfig, or as it is served.
type KubeCertificate struct {
	// Role is "ca", "etcd-ca", "front-proxy-ca", "apiserver",
	// "apiserver-etcd-client", "apiserver-kubelet-client",
	// "front-proxy-client", "etcd-server", "etcd-peer", "etcd-healthcheck",
	// "kubelet-client", "kubelet-server", or "kubeconfig".
	Role        string             `json:"role"`
	Path        string             `json:"path"`
	Certificate Known[Certificate] `json:"certificate"`
	// Authority is the CA file that should have issued the certificate. Issued is true if it did.
	Authority string      `json:"authority,omitempty"`
	Issued    Known[bool] `json:"issued"`
	// KeyFits is true if the private key file matches the certificate.
	KeyFits Known[bool] `json:"keyFits"`
}

// Fingerprint is the digest of something that must be the same on every control plane host. It
// contains no secret.
type Fingerprint struct {
	// Name is "ca", "etcd-ca", "front-proxy-ca", "service-account-public",
	// "service-account-private" or "encryption-config".
	Name   string        `json:"name"`
	Path   string        `json:"path"`
	Digest Known[string] `json:"digest"`
}

// ServiceFacts is the state of a service on a host.
type ServiceFacts struct {
	Unit string `json:"unit"`
	// Active, Sub and Load are systemd's states, such as "failed" or "auto-restart". They are empty if
	// systemd does not respond.
	Active string `json:"active,omitempty"`
	Sub    string `json:"sub,omitempty"`
	Load   string `json:"load,omitempty"`
	// Process is not OK when the process table could not be read.
	Process Known[bool] `json:"process"`
	// Answers is true if its socket or port accepted a connection.
	Answers Known[bool] `json:"answers"`
	// Endpoint is the socket or URL that was tried.
	Endpoint string `json:"endpoint,omitempty"`
}

// Image is an image that a host's static pods need.
type Image struct {
	Name string `json:"name"`
	// For lists the pods that need it. "sandbox" means the sandbox of every pod.
	For []string `json:"for"`
	// Present is true if the container runtime reports that it has the image.
	Present bool `json:"present"`
	// Exportable is true if containerd also has its layers, so that ctr can export it for another host.
	Exportable bool `json:"exportable,omitempty"`
}

// SandboxImage is the value in Image.For that marks the pod sandbox image.
const SandboxImage = "sandbox"

// Neighbour is an entry in a host's ARP or NDP table: a cluster IP address on the same network, and
// the MAC address that it resolves to.
type Neighbour struct {
	Address  string `json:"address"`
	Hardware string `json:"hardware"`
	Device   string `json:"device"`
	// Confirmed is true if the kernel currently considers the entry reachable. Seconds is the time since
	// it was last confirmed.
	Confirmed bool    `json:"confirmed"`
	Seconds   float64 `json:"seconds"`
}

// KubeConfig is one kubeconfig file without its secrets.
type KubeConfig struct {
	Path   string        `json:"path"`
	Server Known[string] `json:"server"`
	// ClientFile is the client certificate file. It is empty if the certificate is embedded.
	ClientFile string `json:"clientFile,omitempty"`
	// CA is the digest of the CA that it trusts.
	CA Known[string] `json:"ca"`
}

// EncryptionFacts is an API server's encryption configuration without its
// keys.
type EncryptionFacts struct {
	Path string `json:"path"`
	// Keys are "provider/keyname" in the file's order, for every resource.
	Keys []string `json:"keys"`
	// Identity is true if the identity (no encryption) provider is listed.
	Identity bool `json:"identity"`
}

// APIServer is the result of probing one API server address, layer by layer: TCP, TLS, HTTP.
type APIServer struct {
	URL string `json:"url"`
	// Direct is true for the host's own API server, and false for a different address from a kubeconfig.
	Direct bool `json:"direct"`
	// NamedIn is the file that contains the address.
	NamedIn string `json:"named"`
	// Layer is the highest layer that worked. It is empty if none was tried.
	Layer string `json:"layer"`
	// Why explains why the probe failed at the TCP, TLS or HTTP layer.
	Why string `json:"why,omitempty"`
	// WhyText is Why as a translatable message. It can be absent even if Why is set.
	WhyText i18n.Text `json:"whyText,omitzero"`
	// Certificate is the certificate that it serves.
	Certificate Known[Certificate] `json:"certificate"`
	// Live and Ready are the responses of /livez and /readyz.
	Live    Known[APIHealth] `json:"live"`
	Ready   Known[APIHealth] `json:"ready"`
	Version string           `json:"version,omitempty"`
	// Refused is the HTTP status if the server rejected the health request, such as 401 for an unknown
	// client or 429 when overloaded. It is 0 if the server reported its health.
	Refused int `json:"refused,omitempty"`
	// At is when the response arrived, by the clock of the probing host.
	At time.Time `json:"at,omitzero"`
}

// Explain returns why the next layer failed, for printing.
func (a APIServer) Explain() i18n.Text { return i18n.Recorded(a.Why, a.WhyText) }

// The layers of APIServer.Layer.
const (
	LayerNone = "none"
	LayerTCP  = "tcp"
	LayerTLS  = "tls"
	LayerHTTP = "http"
)

// APIHealth is the response of /livez or /readyz.
type APIHealth struct {
	OK bool `json:"ok"`
	// Status is the HTTP status code.
	Status int `json:"status"`
	// Failed lists the names of the failed checks. A check that did not respond in time has
	// the suffix "(no answer)".
	Failed []string `json:"failed,omitempty"`
	// Passed is the number of checks that passed.
	Passed int `json:"passed"`
}

// BackupPlace describes a snapshot directory or file from the configuration.
type BackupPlace struct {
	Path string `json:"path"`
	// Files is the number of files in it; not OK when it cannot be read.
	Files Known[int] `json:"files"`
	// Parts lists the control plane files other than etcd data that it contains, including inside
	// archives. It is not OK if some of its content could not be inspected.
	Parts Known[[]string] `json:"parts,omitzero"`
}

// The files that a control plane backup needs in addition to a snapshot, by their kubeadm names.
const (
	PartCA         = "ca.key"
	PartEtcdCA     = "etcd/ca.key"
	PartAccounts   = "sa.key"
	PartEncryption = "EncryptionConfiguration"
)

// EtcdMetrics holds the member metrics that a diagnosis uses. They cover the time since the process
// started.
type EtcdMetrics struct {
	// FsyncP99, CommitP99 and PeerRTTP99 are the upper bounds, in seconds, of the histogram buckets that
	// contain the 99th percentile.
	FsyncP99      float64 `json:"fsyncP99"`
	CommitP99     float64 `json:"commitP99"`
	PeerRTTP99    float64 `json:"peerRTTP99"`
	LeaderChanges int64   `json:"leaderChanges"`
	SlowApplies   int64   `json:"slowApplies"`
	HasLeader     bool    `json:"hasLeader"`
	// Defragmenting is true while the member rewrites its db and blocks all requests that use it. Only
	// etcd 3.5 and later report this.
	Defragmenting bool `json:"defragmenting,omitempty"`
	// Quota is the maximum db size in bytes, or 0 if the member does not report it. Before etcd 3.6, the
	// metrics are the only source.
	Quota int64 `json:"quota,omitempty"`
}

// NeverHadLeader reports whether the member has had no leader since it started. Until it has one, its
// client port accepts connections but does not answer.
func (m EtcdMetrics) NeverHadLeader() bool { return !m.HasLeader && m.LeaderChanges == 0 }
