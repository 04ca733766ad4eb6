package cluster

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Facts is the result of one observation, including what could not be observed. It is the only input
// that diagnose and plan need.
type Facts struct {
	// Format is 1 if unknown facts have a reason field. It is absent in older cases, whose reasons are
	// derived from the text when they are read.
	Format int `json:"format,omitempty"`
	// At is when the observation began, by the coordinator's clock.
	At time.Time `json:"at"`
	// LeftBehind lists the histories in the vault that the cluster has left without Salvor, and whose loss
	// no operator has accepted. It is absent if the vault was not queried.
	LeftBehind Known[[]LeftHistory] `json:"leftBehind,omitzero"`
	// Config is the content of salvor.yaml at that time.
	Config Config `json:"config"`
	// Hosts has one entry per configured host.
	Hosts []HostFacts `json:"hosts"`
	// AskedLast is true if the serving members were queried again after all files had been read. A file
	// that is ahead of them then has data that they really lack.
	AskedLast bool `json:"askedLast,omitempty"`
	// WorkersSought is true if the command has tried to add the workers that salvor.yaml does not list.
	WorkersSought bool `json:"workersSought,omitempty"`
	// Suspects is absent unless a link is broken that depends on objects in the API.
	Suspects Known[Suspects] `json:"suspects,omitzero"`
	// Compared has the users' changes in each copy of the data. It is absent unless the copies conflict.
	Compared Comparisons `json:"compared,omitzero"`
	// Backups lists the vault's backups, newest first. It is absent if the vault was not queried,
	// because the members' disks have the data or no vault is configured.
	Backups Known[[]BackupFacts] `json:"backups,omitzero"`
	// Identity is the cluster that the vault's backups or an earlier case belong to. It is absent
	// if neither was queried, and empty if neither records one.
	Identity Known[Identity] `json:"identity,omitzero"`
	// BackupsDown lists the vault targets that did not respond while others did.
	BackupsDown []string `json:"backupsDown,omitempty"`
	// RecordedRevision is the highest revision in the vault and in the earlier cases, in any history of
	// the cluster. It is looked up only for a plan that rebuilds etcd.
	RecordedRevision int64 `json:"recordedRevision,omitempty"`
	// Unfinished is the case that has stopped before its last step, if there is one and it was looked at.
	Unfinished UnfinishedCase `json:"unfinished,omitzero"`
	// Outside has the results of probing from the coordinator: the load balancer, the API servers in
	// salvor.yaml, and addresses that appear only in the hosts' kubeconfigs. A load balancer is probed
	// several times, and identical results are listed once.
	Outside []APIServer `json:"outside,omitempty"`
}

// HostFacts is what was observed on one host.
type HostFacts struct {
	Name string `json:"name"`
	// Reached is not OK if the host was unreachable. Everything else about it is then unknown.
	Reached Known[HostInfo] `json:"reached"`
	// StillListening lists the addresses at which a host that is declared gone still accepts etcd or API server
	// connections. If there are any, the host is not treated as gone.
	StillListening []string        `json:"heard,omitempty"`
	Members        []MemberFacts   `json:"members"`
	Snapshots      []SnapshotFacts `json:"snapshots,omitempty"`
	// Copies lists data dirs that were copied or moved aside.
	Copies []CopyFacts `json:"copies,omitempty"`
	// BuiltClusters lists the IDs of the clusters that Salvor has built, according to the journals on this host.
	BuiltClusters []ID `json:"built,omitempty"`
	// RolledBackClusters lists those of them whose case was rolled back.
	RolledBackClusters []ID `json:"rolledBack,omitempty"`
	// ShownHistories lists the histories that had been left behind when the other cases were approved.
	ShownHistories []LeftHistory `json:"shownHistories,omitempty"`
	// BuiltRevision is the highest revision at which one of those clusters began.
	BuiltRevision int64 `json:"builtRevision,omitempty"`
	// Cases has the latest recoveries and repairs that are mirrored on this host.
	Cases []CaseRecord `json:"cases,omitempty"`
	// Witnesses lists the revisions recorded outside etcd.
	Witnesses []WitnessFacts `json:"witnesses,omitempty"`
	// ClientProblem describes a problem with the certificate, key or CA that Salvor uses to query this
	// host's members. It is empty if there is none. If it is set, a member that does not respond may
	// still be serving.
	ClientProblem string `json:"clientProblem,omitempty"`
	// ClientProblemText is ClientProblem as a translatable message. It can be absent even if ClientProblem is set.
	ClientProblemText i18n.Text `json:"clientProblemText,omitzero"`
	// ClientReason classifies ClientProblem.
	ClientReason Reason `json:"clientReason,omitempty"`
	// Asked and Answered are when the request was sent and its response arrived, by the coordinator's
	// clock. The host's clock was read between them.
	Asked    time.Time `json:"asked,omitzero"`
	Answered time.Time `json:"answered,omitzero"`
	// Node has the facts about the host itself, as opposed to its members.
	Node NodeFacts `json:"node,omitzero"`
}

// ExplainClientProblem returns ClientProblem, for printing.
func (h HostFacts) ExplainClientProblem() i18n.Text {
	return i18n.Recorded(h.ClientProblem, h.ClientProblemText)
}

// HostInfo identifies the host that responded.
type HostInfo struct {
	Hostname string `json:"hostname"`
	OS       string `json:"os"`
	// Clock is the time by the host's own clock.
	Clock time.Time `json:"clock"`
	// Version is the version of Salvor on the host.
	Version string `json:"version"`
}

// MemberFacts is what was observed about one configured member.
type MemberFacts struct {
	Name    string              `json:"name"`
	Process Known[ProcessFacts] `json:"process"`
	// Disk is the content of its data dir.
	Disk Known[DataDir] `json:"disk"`
	// Live is the status that it reports while running.
	Live Known[LiveMember] `json:"live"`
	// HashComparison is set if the member failed etcd's corruption check and the serving members
	// differ from each other or could not be hashed.
	HashComparison *HashComparison `json:"hashComparison,omitempty"`
	// Certificates lists its certificates, both on disk and as served; see Certificate.Source.
	Certificates []Known[Certificate] `json:"certificates,omitempty"`
	// Space is the free space for the data dir, and WALSpace for a separate WAL directory.
	Space    Known[Space] `json:"space"`
	WALSpace Known[Space] `json:"walSpace,omitzero"`
	// Mount is the file system that contains the data dir, with any expected mount that is missing.
	Mount Known[FileSystem] `json:"mount,omitzero"`
	// Metrics covers the time since its process started.
	Metrics Known[EtcdMetrics] `json:"metrics,omitzero"`
	// Start is the configuration that it would next start with.
	Start Known[NextStart] `json:"nextStart,omitzero"`
	// Health has the responses of its health endpoints, at its metrics and client URLs. Only failures
	// are reliable: the endpoints also report a learner, or a cluster that rejects every client, as
	// healthy.
	Health []EtcdHealth `json:"health,omitempty"`
	// Hazards lists the risks of rebuilding from this member's data. It is collected only if the member
	// is stopped.
	Hazards Known[Hazards] `json:"hazards,omitzero"`
	// Changes counts the writes in this member's db above the revision of each snapshot found on any
	// host. Restoring that snapshot would lose them.
	Changes []Changes `json:"changes,omitempty"`
}

// ProcessFacts describes the member's process, regardless of what started it.
type ProcessFacts struct {
	Running bool `json:"running"`
	PID     int  `json:"pid,omitempty"`
	// Since is when it was started.
	Since   time.Time `json:"since,omitzero"`
	Command []string  `json:"command,omitempty"`
	// Unit is the state of the systemd unit ("active", "failed", …), empty
	// for an ordinary process.
	Unit string `json:"unit,omitempty"`
	// Frozen is true if a signal or a debugger has suspended the process. It keeps its files and ports
	// open, but does nothing until it is continued.
	Frozen bool `json:"frozen,omitempty"`
	// Version is the version of the etcd binary that is running or would be started. It is empty if it
	// cannot be read from the binary.
	Version string `json:"version,omitempty"`
	// DBDeleted is true if the db that it has open was deleted.
	DBDeleted bool `json:"dbDeleted,omitempty"`
	// LockedBy lists the locks of other processes on the member's files. It is collected only if the
	// member does not respond.
	LockedBy []FileLock `json:"lockedBy,omitempty"`
}

// FileLock is a lock that a process holds on a file.
type FileLock struct {
	File    string `json:"file"`
	PID     int    `json:"pid"`
	Program string `json:"program"`
}

// LiveMember is what a running member reports about itself and the cluster.
type LiveMember struct {
	// Endpoint is the URL that responded.
	Endpoint  string `json:"endpoint"`
	ClusterID ID     `json:"clusterID"`
	MemberID  ID     `json:"memberID"`
	// Leader is 0 if the member knows of no leader.
	Leader       ID     `json:"leader"`
	Term         uint64 `json:"term"`
	Index        uint64 `json:"index"`
	AppliedIndex uint64 `json:"appliedIndex"`
	Revision     int64  `json:"revision"`
	// Idle reports that the member had nothing to apply before and after a linearizable
	// read. Only then do AppliedIndex and Revision describe the same state.
	Idle bool `json:"idle,omitempty"`
	// AppliedBefore is a raft index that the member had applied before Revision was read, or 0
	// if unknown. Revision belongs to an entry between that one and Index.
	AppliedBefore uint64 `json:"appliedBefore,omitempty"`
	// Version is the etcd version.
	Version string `json:"version"`
	Learner bool   `json:"learner,omitempty"`
	DBSize  int64  `json:"dbSize"`
	DBInUse int64  `json:"dbInUse"`
	DBQuota int64  `json:"dbQuota,omitempty"`
	// Linearizable is true if a linearizable read succeeded, which proves that the member can reach a
	// quorum. It is unknown if no read was attempted.
	Linearizable Known[bool] `json:"linearizable"`
	// KubeSystemUID is the UID of the namespace kube-system in its data, or empty if the
	// data has no such namespace.
	KubeSystemUID Known[string] `json:"kubeSystemUID,omitzero"`
	// KubeSystemCreated is when that namespace was created.
	KubeSystemCreated time.Time `json:"kubeSystemCreated,omitzero"`
	// Members and Alarms are as this member sees them.
	Members Known[[]MemberEntry] `json:"members"`
	Alarms  Known[[]Alarm]       `json:"alarms"`
	HashKV  Known[HashKV]        `json:"hashKV"`
	// CommonHash is the hash at the lowest revision among the responding members, so it can be compared
	// while writes continue.
	CommonHash Known[HashKV] `json:"commonHash,omitzero"`
	// HashSkipped explains why no hash was requested although there are other members to compare with.
	// Salvor may skip the request because it stalls writes. It is empty if a hash was requested.
	HashSkipped string `json:"hashSkipped,omitempty"`
	// HashSkippedText is HashSkipped as a translatable message. It can be absent even if HashSkipped is set.
	HashSkippedText i18n.Text `json:"hashSkippedText,omitzero"`
	Errors          []string  `json:"errors,omitempty"`
}

// ExplainHashSkipped returns HashSkipped, for printing.
func (l LiveMember) ExplainHashSkipped() i18n.Text {
	return i18n.Recorded(l.HashSkipped, l.HashSkippedText)
}

// EtcdHealth has the responses of a member's HTTP health endpoints at one URL.
type EtcdHealth struct {
	URL string `json:"url"`
	// Health is the response of /health, with etcd's reason. It is unknown whenever Live is, because on
	// versions without /livez a request to /health would write to the raft log.
	Health Known[HealthAnswer] `json:"health"`
	// Live and Ready are the responses of /livez and /readyz, with the names of failed checks. They are
	// not OK before etcd 3.4.29 and 3.5.11.
	Live  Known[APIHealth] `json:"live"`
	Ready Known[APIHealth] `json:"ready"`
}

// HealthAnswer is the response of etcd's /health.
type HealthAnswer struct {
	OK     bool   `json:"ok"`
	Status int    `json:"status"`
	Reason string `json:"reason,omitempty"`
}

// HashKV is etcd's hash of the key bucket at a revision.
type HashKV struct {
	Revision        int64  `json:"revision"`
	CompactRevision int64  `json:"compactRevision"`
	Hash            uint32 `json:"hash"`
}

// Certificate is the public part of one certificate.
type Certificate struct {
	// Source is a file's path, or "served:URL".
	Source string `json:"source"`
	// Use is "server", "peer", "client" or "ca".
	Use       string    `json:"use"`
	Subject   string    `json:"subject"`
	Issuer    string    `json:"issuer"`
	Serial    string    `json:"serial"`
	NotBefore time.Time `json:"notBefore"`
	NotAfter  time.Time `json:"notAfter"`
	DNSNames  []string  `json:"dnsNames,omitempty"`
	IPs       []string  `json:"ips,omitempty"`
	// SHA256 is its fingerprint.
	SHA256 string `json:"sha256"`
	// Stranger is true if the certificate was definitely not issued by the corresponding CA on its host.
	Stranger bool `json:"stranger,omitempty"`
}

// Space is the capacity and free space of a file system.
type Space struct {
	Path        string `json:"path"`
	TotalBytes  uint64 `json:"totalBytes"`
	FreeBytes   uint64 `json:"freeBytes"`
	TotalInodes uint64 `json:"totalInodes"`
	FreeInodes  uint64 `json:"freeInodes"`
	ReadOnly    bool   `json:"readOnly"`
}

// SnapshotFacts describes a file that is, or appears to be, an etcd snapshot.
type SnapshotFacts struct {
	Path     string    `json:"path"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
	// PathBytes is the raw path if it is not valid UTF-8, which a JSON string cannot represent.
	PathBytes []byte `json:"pathBytes,omitempty"`
	// SHA256 is the digest of the whole file.
	SHA256 string `json:"sha256,omitempty"`
	// Trailer is the state of the checksum that the etcd server appends to a snapshot.
	Trailer Trailer `json:"trailer"`
	// DB is the snapshot's content. It is unknown if the file is not a usable db.
	DB Known[DB] `json:"db"`
	// Keys is the number of live keys.
	Keys int64 `json:"keys"`
	// Damage lists every defect.
	Damage []Damage `json:"damage,omitempty"`
	// Device identifies the file system on its host. It is 0 if unknown.
	Device uint64 `json:"device,omitempty"`
	// Hazards lists the risks of restoring this snapshot. It is collected only for intact snapshots.
	Hazards Known[Hazards] `json:"hazards,omitzero"`
	// SameHistoryAs names the members on its host whose WAL has the same history, proven by the writes
	// that both have. Only members that do not serve are compared.
	SameHistoryAs []string `json:"ofLogs,omitempty"`
	// ForkedFromLogs names the members whose WAL has different writes up to the snapshot's last entry.
	ForkedFromLogs []string `json:"forkedFromLogs,omitempty"`
	// Uncompared explains why the snapshot could not be compared with a WAL, although that could change
	// the choice of a source.
	Uncompared i18n.Text `json:"uncompared,omitzero"`
	// Stray is true if the file is outside the snapshot locations in salvor.yaml.
	Stray bool `json:"stray,omitempty"`
	// Packed is the archive format, such as "gzip" or "gzip + tar", or "split" for the first of
	// several parts. It is empty for a plain file. As long as Trailer is empty, the archive may
	// contain a snapshot. Otherwise the other facts describe the best snapshot in it.
	Packed string `json:"packed,omitempty"`
	// Unpack is the command that extracts the snapshot, if a single command can.
	Unpack string `json:"unpack,omitempty"`
	// Unfinished is true for a truncated .part file, from a save that is in progress or was interrupted.
	Unfinished bool `json:"unfinished,omitempty"`
	// Origin is where the case got the file from. It is absent for a file that was found on the host.
	Origin SnapshotOrigin `json:"origin,omitzero"`
}

// PackedSplit is the value of Packed for a snapshot that is split into several files. Path is the
// first.
const PackedSplit = "split"

// ReadWhole reports whether the entire file was read, rather than just its beginning or nothing.
func (s SnapshotFacts) ReadWhole() bool {
	return s.Trailer != "" && (s.Trailer != TrailerUnread || !s.DB.OK)
}

// Trailer is the state of a snapshot's sha256 trailer.
type Trailer string

// The states of a trailer.
const (
	TrailerGood    Trailer = "good"
	TrailerMissing Trailer = "missing"
	TrailerWrong   Trailer = "wrong"
	// TrailerUnread means that only the beginning of the file was read.
	TrailerUnread Trailer = "unread"
)

// WitnessFacts is the highest revision that a process outside etcd has recorded.
type WitnessFacts struct {
	Path     string       `json:"path"`
	Revision Known[int64] `json:"revision"`
	// At is when the revision was recorded.
	At time.Time `json:"at,omitzero"`
	// Final is true if the file states that no later write was acknowledged. Any other witness may lag.
	Final bool `json:"final,omitempty"`
}

// Content is a fingerprint of all live keys at one revision. It is the same for a db file and for a
// running member, so verification can compare the two after a recovery.
type Content struct {
	Revision int64 `json:"revision"`
	Keys     int64 `json:"keys"`
	// SHA256 covers, for each live key in byte order, its key, value, create
	// revision, modification revision and version, each length-prefixed.
	SHA256 string `json:"sha256"`
}

// Changes counts the writes in a db above a revision.
type Changes struct {
	// Since is that revision, and Revisions is the number of revisions above it.
	Since     int64 `json:"since"`
	Revisions int64 `json:"revisions"`
	// Changed and Deleted count distinct keys.
	Changed int64 `json:"changed"`
	Deleted int64 `json:"deleted"`
	// Objects lists up to 50 of the keys, in byte order. Keys that Kubernetes writes routinely (events,
	// leases) are included only if there are too few others.
	Objects []ChangedObject `json:"objects,omitempty"`
}

// MaxChangedObjects is the maximum length of Changes.Objects.
const MaxChangedObjects = 50

// ChangedObject is a key that a restore would revert to an older state.
type ChangedObject struct {
	// Key is etcd's key, quoted as in Go when it is not printable.
	Key string `json:"key"`
	// Change is the change that a restore would undo: "created", "changed" or "deleted".
	Change string `json:"change"`
	// Written is when the object was last written, if the object records that.
	Written time.Time `json:"written,omitzero"`
	// Images lists the images of the object's pod or pod template.
	Images []string `json:"images,omitempty"`
}

// Host returns the facts of the host with the given name.
func (f Facts) Host(name string) (HostFacts, bool) {
	for i := range f.Hosts { // by index, because HostFacts is large
		if f.Hosts[i].Name == name {
			return f.Hosts[i], true
		}
	}
	return HostFacts{}, false
}

// IsGone reports whether the operator has declared a host gone and nothing on it responds.
func (f Facts) IsGone(name string) bool {
	configured, _ := f.Config.Host(name)
	h, _ := f.Host(name)
	return configured.Gone && !h.Reached.OK && len(h.StillListening) == 0
}

// Member returns the facts of the member with the given name.
func (f Facts) Member(name string) (MemberFacts, bool) {
	for _, h := range f.Hosts {
		for _, m := range h.Members {
			if m.Name == name {
				return m, true
			}
		}
	}
	return MemberFacts{}, false
}
