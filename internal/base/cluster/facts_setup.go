package cluster

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// LinkName names one link in the chain of things that a node needs to serve Kubernetes.
type LinkName string

// The links. Each depends on those before it.
const (
	LinkHost        LinkName = "host"
	LinkRuntime     LinkName = "runtime"
	LinkKubelet     LinkName = "kubelet"
	LinkEtcd        LinkName = "etcd"
	LinkAPIServer   LinkName = "apiserver"
	LinkEndpoint    LinkName = "endpoint"
	LinkControllers LinkName = "controllers"
	LinkPodNetwork  LinkName = "pod-network"
	LinkServices    LinkName = "services"
	LinkDNS         LinkName = "dns"
	LinkDiscovery   LinkName = "discovery"
)

// DNSPodsStarted is no link. In SetupFacts.Worked, it has the Workloads.DNSPodsSince with which DNS last worked.
const DNSPodsStarted LinkName = "dns-pods-started"

// Links returns all links in order.
func Links() []LinkName {
	return []LinkName{LinkHost, LinkRuntime, LinkKubelet, LinkEtcd, LinkAPIServer, LinkEndpoint, LinkControllers,
		LinkPodNetwork, LinkServices, LinkDNS, LinkDiscovery}
}

// IsForPods reports whether a link is beyond the control plane.
func (l LinkName) IsForPods() bool { return LinkControllers.Before(l) }

// Before reports whether other depends on l.
func (l LinkName) Before(other LinkName) bool {
	return slices.Index(Links(), l) < slices.Index(Links(), other)
}

// SetupFacts describes a node's programs, and how their files and settings differ from the last known
// good state. It contains no secrets.
type SetupFacts struct {
	Programs []Program `json:"programs"`
	// Recorded is when the agent last updated the last known good state. It is unknown if there is none.
	Recorded Known[time.Time] `json:"recorded"`
	// Worked is when the agent last saw each link work. "dns-pods-started" is when the pods of DNS had been started then.
	Worked map[LinkName]time.Time `json:"worked,omitempty"`
	// Changes lists the differences from that state, newest first.
	Changes []SetupChange `json:"changes,omitempty"`
	// NodeName is the name under which the kubelet registers its Node. It is absent if that is unknown.
	NodeName string `json:"nodeName,omitempty"`
	// Remedy is what the host proposes for its first broken link.
	Remedy Remedy `json:"remedy,omitzero"`
}

// AllChanges returns the changes since the last known good state, or else those that a remedy has found.
func (s SetupFacts) AllChanges() []SetupChange {
	if len(s.Changes) > 0 {
		return s.Changes
	}
	return s.Remedy.Blamed
}

// LastKnownGood returns when the host's last known good state was last updated.
func (h HostFacts) LastKnownGood() Known[time.Time] {
	switch s := h.Node.Setup; {
	case !h.Reached.OK:
		return UnknownLike[time.Time](h.Reached)
	case s.Why != "":
		return UnknownLike[time.Time](s)
	case !s.OK:
		return Unknown[time.Time]("it is not a Kubernetes node with systemd")
	}
	return h.Node.Setup.Value.Recorded
}

// KubeadmAdmins is the group in kubeadm's admin.conf, and the name of its ClusterRoleBinding.
const KubeadmAdmins = "kubeadm:cluster-admins"

// Kubectl is the name of the Program that stands for an administrator's client on a node.
const Kubectl = "kubectl"

// Program is one program that a node needs.
type Program struct {
	Name string   `json:"name"`
	Link LinkName `json:"link"`
	// Unit is its systemd unit, or Manifest the path of its static pod.
	Unit     string `json:"unit,omitempty"`
	Manifest string `json:"manifest,omitempty"`
	// Since is when its process started. It is absent if there is no process.
	Since time.Time `json:"since,omitzero"`
	PID   int       `json:"pid,omitempty"`
	// Changed is when its manifest last changed.
	Changed time.Time `json:"changed,omitzero"`
	// State and Boot are the unit's ActiveState and UnitFileState.
	State string `json:"state,omitempty"`
	Boot  string `json:"boot,omitempty"`
	// NeedsReload is true if systemd has not read the unit's current files.
	NeedsReload bool `json:"needsReload,omitempty"`
	// Problem is a defect in its definition, such as an invalid manifest.
	Problem i18n.Text `json:"problem,omitzero"`
	// Distrusted is true if the problem is a certificate that no client accepts.
	Distrusted bool `json:"distrusted,omitempty"`
	// Errors are its last distinct errors, the most telling first. They are read only if it may be at fault.
	Errors []string `json:"errors,omitempty"`
	// Fatal is true if it exited with the first of Errors.
	Fatal bool `json:"fatal,omitempty"`
	// Crashes is how often it was restarted, if it runs and has not yet lasted longer than before its last crash.
	Crashes int `json:"crashes,omitempty"`
	// Refused is true if the kubelet keeps failing to start its pod, with the first of Errors.
	Refused bool `json:"refused,omitempty"`
}

// Running reports whether the program has a process.
func (p Program) Running() bool { return !p.Since.IsZero() }

// SetupChange is the difference between two versions of a file or a host setting.
type SetupChange struct {
	// ID names the change to a file for `salvor undo`. Only `salvor cluster changes` sets it.
	ID string `json:"id,omitempty"`
	// Name is the path of a file, or a setting such as "swap".
	Name string `json:"name"`
	// Kind is "created", "deleted" or "changed".
	Kind string `json:"kind"`
	// At is when the file last changed, by the host's clock. It is absent if that is unknown.
	At time.Time `json:"at,omitzero"`
	// Lines is absent if only secrets differ.
	Lines []DiffLine `json:"lines,omitempty"`
}

// The values of SetupChange.Kind.
const (
	SetupCreated = "created"
	SetupDeleted = "deleted"
	SetupChanged = "changed"
)

// DiffLine is a line that only one of two versions has.
type DiffLine struct {
	// Op is "+" or "-".
	Op string `json:"op"`
	// Number is the position in the newer version.
	Number int    `json:"number,omitempty"`
	Text   string `json:"text"`
}

// Trouble is a broken link, and the programs whose setup can have broken it.
type Trouble struct {
	Link LinkName `json:"link"`
	// At is the time of the observation, by the host's clock.
	At time.Time `json:"at"`
	// Suspects begins with the link's own program.
	Suspects []Program `json:"suspects"`
	// NodeName is set if the kubelet no longer uses this name from its certificate.
	NodeName string `json:"nodeName,omitempty"`
	// EtcdMinor is the minor version of etcd that the host's data needs, or 0 if that is unknown.
	EtcdMinor int `json:"etcdMinor,omitempty"`
	// UnsafeStart is the harm that the next start of the host's member would do, if any.
	UnsafeStart i18n.Text `json:"unsafeStart,omitzero"`
	// OtherData is true if that start uses a directory that may hold wanted data.
	OtherData bool `json:"otherData,omitempty"`
	// ReplacedCAs lists the files whose CA was replaced while the cluster still depends on it.
	ReplacedCAs []string `json:"replacedCAs,omitempty"`
	// DNS is the address of the DNS Service, if that works and the one that the kubelet hands out does not.
	DNS string `json:"dns,omitempty"`
	// Undo lists the files whose changes the operator has asked to undo. The link may then be working.
	Undo []string `json:"undo,omitempty"`
	// Tried has the summaries of the remedies that did not help.
	Tried []string `json:"tried,omitempty"`
}

// Remedy is a proposed repair of one host's setup. The host derives the files' contents from Trouble.
type Remedy struct {
	Trouble Trouble `json:"trouble"`
	// Blamed lists the changes that probably caused the trouble.
	Blamed []SetupChange `json:"blamed,omitempty"`
	// Steps describes the repair. It is absent if Salvor has none.
	Steps    []i18n.Text   `json:"steps,omitempty"`
	Edits    []FileEdit    `json:"edits,omitempty"`
	Commands []HostCommand `json:"commands,omitempty"`
	// Restart names the programs to restart afterwards.
	Restart  []string    `json:"restart,omitempty"`
	Warnings []i18n.Text `json:"warnings,omitempty"`
	// Manual says what a person has to do or decide.
	Manual []i18n.Text `json:"manual,omitempty"`
	// ManualCommand is the shell command in Manual, if there is one.
	ManualCommand string `json:"manualCommand,omitempty"`
}

// OnlyRestarts reports whether the remedy changes no file and no setting.
func (r Remedy) OnlyRestarts() bool { return len(r.Edits)+len(r.Commands) == 0 }

// Summary tells remedies apart.
func (r Remedy) Summary() string { return i18n.Join(r.Steps, "; ").String() }

// FileEdit is a planned change of one file.
type FileEdit struct {
	Change SetupChange `json:"change"`
	// Before and After identify the two versions. After is empty for a certificate or key that is still to be issued.
	Before string `json:"before"`
	After  string `json:"after"`
}

// HostCommand is a command that is safe to repeat. It runs without a shell.
type HostCommand struct {
	Run []string `json:"run"`
	// Undo is the command that a rollback runs, if any.
	Undo []string `json:"undo,omitempty"`
	// Output is the temporary file that the command writes, if any.
	Output string `json:"output,omitempty"`
	// StartsNothing is true if no program can start as a result.
	StartsNothing bool `json:"startsNothing,omitempty"`
}

// ClientCheck is the result of a read and a dry-run write through the cluster's endpoint.
type ClientCheck struct {
	URL        string `json:"url"`
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Error is absent if both succeeded.
	Error string `json:"error,omitempty"`
	// Webhooks are the admission webhooks that block the write because they cannot be called.
	Webhooks []Webhook `json:"webhooks,omitempty"`
	// Unbound is true if RBAC rejects kubeadm's administrators.
	Unbound bool `json:"unbound,omitempty"`
	// WorksLocally is true if a check failed, but the same credential can read from the host's own API server.
	WorksLocally bool `json:"worksLocally,omitempty"`
}

// LastGoodFile is the name of a host's last known good state in its state directory.
const LastGoodFile = "last-known-good"

// LastGoodPath returns the path of LastGoodFile on the host.
func (h Host) LastGoodPath() string { return filepath.Join(h.StatePath(), LastGoodFile) }
