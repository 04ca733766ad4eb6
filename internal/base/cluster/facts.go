package cluster

import "time"

// Facts is everything that one observation found, and what it could not find.
// It is complete in itself: diagnose and plan need nothing else.
type Facts struct {
	// Format is FactsFormat where unknown facts have their reason beside them; older cases
	// lack it, and the reason is taken from the text.
	Format int `json:"format,omitempty"`
	// At is the coordinator's clock when the observation began.
	At time.Time `json:"at"`
	// Config is salvor.yaml as it was.
	Config Config `json:"config"`
	// Hosts are the machines, one for each.
	Hosts []HostFacts `json:"hosts"`
	// AskedLast says that members which serve were asked once more after all files
	// had been read: what a file knows more than they do, they do not know.
	AskedLast bool `json:"askedLast,omitempty"`
	// Backups are those of the vault, newest first; absent when it was not
	// asked, because the data is on disks or no vault is configured.
	Backups Known[[]BackupFacts] `json:"backups,omitzero"`
	// Identity is the cluster that the vault's backups or an earlier case belong to. It is absent
	// if neither was asked, and empty if neither tells.
	Identity Known[Identity] `json:"identity,omitzero"`
	// BackupsDown are targets of the vault that did not answer, while others
	// did.
	BackupsDown []string `json:"backupsDown,omitempty"`
	// Outside are the load balancer and the API servers of salvor.yaml, and addresses that
	// only kubeconfigs on the machines name, as the coordinator itself reaches them. A
	// load balancer is asked several times; equal answers are told once.
	Outside []APIServer `json:"outside,omitempty"`
}

// HostFacts is what was found on one machine.
type HostFacts struct {
	Name string `json:"name"`
	// Reached is not OK when the machine could not be asked; then everything
	// else about it is unknown.
	Reached Known[HostInfo] `json:"reached"`
	// Heard are addresses of a host that was given up (Host.Gone) at which its
	// etcd or API server accepts connections nevertheless: then it is not gone.
	Heard     []string        `json:"heard,omitempty"`
	Members   []MemberFacts   `json:"members"`
	Snapshots []SnapshotFacts `json:"snapshots,omitempty"`
	// Copies are data dirs that somebody has copied, or moved out of the way.
	Copies []CopyFacts `json:"copies,omitempty"`
	// Built are the clusters that Salvor has built, as the journals on this machine tell.
	Built []ID `json:"built,omitempty"`
	// Witnesses are the revisions that others have noted.
	Witnesses []WitnessFacts `json:"witnesses,omitempty"`
	// ClientProblem says what is wrong with the certificate, key or authority
	// with which Salvor asks the members of this host; empty when nothing was
	// found. With it, a member that does not answer may well be serving.
	ClientProblem string `json:"clientProblem,omitempty"`
	// ClientReason is the kind of ClientProblem.
	ClientReason Reason `json:"clientReason,omitempty"`
	// Asked and Answered are the coordinator's clock around the question: the
	// host's clock was read between them.
	Asked    time.Time `json:"asked,omitzero"`
	Answered time.Time `json:"answered,omitzero"`
	// Node is what was found of the machine itself.
	Node NodeFacts `json:"node,omitzero"`
}

// HostInfo identifies the machine that answered.
type HostInfo struct {
	Hostname string `json:"hostname"`
	OS       string `json:"os"`
	// Clock is what its own clock said.
	Clock time.Time `json:"clock"`
	// Version is that of the salvor there.
	Version string `json:"version"`
}

// MemberFacts is what was found about one configured member.
type MemberFacts struct {
	Name    string              `json:"name"`
	Process Known[ProcessFacts] `json:"process"`
	// Disk is what its data dir holds.
	Disk Known[DataDir] `json:"disk"`
	// Live is what it says while it runs.
	Live Known[LiveMember] `json:"live"`
	// HashComparison is set if the member failed etcd's corruption check and the serving members
	// differ from each other or could not be hashed.
	HashComparison *HashComparison `json:"hashComparison,omitempty"`
	// Certificates lie on disk or were served; see Certificate.Source.
	Certificates []Known[Certificate] `json:"certificates,omitempty"`
	// Space is the file system of the data dir, WALSpace that of a WAL dir of
	// its own.
	Space    Known[Space] `json:"space"`
	WALSpace Known[Space] `json:"walSpace,omitzero"`
	// Mount is the file system that holds the data dir, and the one that ought
	// to.
	Mount Known[FileSystem] `json:"mount,omitzero"`
	// Metrics are since its process began.
	Metrics Known[EtcdMetrics] `json:"metrics,omitzero"`
	// Start is what its next start would be given.
	Start Known[NextStart] `json:"nextStart,omitzero"`
	// Health is what its own health endpoints answer, at its metrics URLs and at
	// its client URLs: sickness that they tell counts, health does not. They call
	// a learner and a cluster that locks everybody out healthy.
	Health []EtcdHealth `json:"health,omitempty"`
	// Hazards is what in the member's own data would hurt after a rebuild from
	// it; asked when the member is stopped.
	Hazards Known[Hazards] `json:"hazards,omitzero"`
	// Changes counts what this member's db holds above the revision of each
	// snapshot that was found anywhere: what a restore of it would lose.
	Changes []Changes `json:"changes,omitempty"`
}

// ProcessFacts tells whether the member's process runs, whoever started it.
type ProcessFacts struct {
	Running bool `json:"running"`
	PID     int  `json:"pid,omitempty"`
	// Since is when it was started.
	Since   time.Time `json:"since,omitzero"`
	Command []string  `json:"command,omitempty"`
	// Unit is the state of the systemd unit ("active", "failed", …), empty
	// for an ordinary process.
	Unit string `json:"unit,omitempty"`
	// Frozen is true when a signal or a debugger has stopped the process: it holds
	// its files and ports, and does nothing until it is continued.
	Frozen bool `json:"frozen,omitempty"`
	// Version is that of the etcd that runs or would be started, as its
	// program file says; empty when it does not.
	Version string `json:"version,omitempty"`
}

// LiveMember is what a running member says of itself and of the cluster.
type LiveMember struct {
	// Endpoint is the URL that answered.
	Endpoint  string `json:"endpoint"`
	ClusterID ID     `json:"clusterID"`
	MemberID  ID     `json:"memberID"`
	// Leader is 0 when the member knows none.
	Leader       ID     `json:"leader"`
	Term         uint64 `json:"term"`
	Index        uint64 `json:"index"`
	AppliedIndex uint64 `json:"appliedIndex"`
	Revision     int64  `json:"revision"`
	// Idle reports that the member had nothing to apply before and after a linearizable
	// read. Only then do AppliedIndex and Revision describe the same moment.
	Idle bool `json:"idle,omitempty"`
	// AppliedBefore is a raft index that the member had applied before Revision was read, or 0
	// if unknown. Revision belongs to an entry between that one and Index.
	AppliedBefore uint64 `json:"appliedBefore,omitempty"`
	// Version is that of etcd.
	Version string `json:"version"`
	Learner bool   `json:"learner,omitempty"`
	DBSize  int64  `json:"dbSize"`
	DBInUse int64  `json:"dbInUse"`
	DBQuota int64  `json:"dbQuota,omitempty"`
	// Linearizable tells whether a linearizable read succeeded: the proof
	// that this member reaches a quorum. Unknown when it was not tried.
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
	// CommonHash is the hash at the lowest revision of all members that
	// answer: comparable although writes go on.
	CommonHash Known[HashKV] `json:"commonHash,omitzero"`
	// HashSkipped says why the member was not asked for a hash although there
	// are others to compare it with: a choice, since the question stalls
	// writes. Empty when it was asked.
	HashSkipped string   `json:"hashSkipped,omitempty"`
	Errors      []string `json:"errors,omitempty"`
}

// EtcdHealth is what a member answers at one of its URLs to those who ask for its
// health without a client's protocol.
type EtcdHealth struct {
	URL string `json:"url"`
	// Health is the answer of /health, with the reason in etcd's words. It is unknown
	// where Live is: without /livez, asking for /health would write to etcd's log.
	Health Known[HealthAnswer] `json:"health"`
	// Live and Ready are /livez and /readyz with the checks by name (3.4.29,
	// 3.5.11 and later; not OK before).
	Live  Known[APIHealth] `json:"live"`
	Ready Known[APIHealth] `json:"ready"`
}

// HealthAnswer is the answer of etcd's /health.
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
	// Stranger is true when the authority beside it on its machine certainly
	// did not issue it.
	Stranger bool `json:"stranger,omitempty"`
}

// Space is a file system's room.
type Space struct {
	Path        string `json:"path"`
	TotalBytes  uint64 `json:"totalBytes"`
	FreeBytes   uint64 `json:"freeBytes"`
	TotalInodes uint64 `json:"totalInodes"`
	FreeInodes  uint64 `json:"freeInodes"`
	ReadOnly    bool   `json:"readOnly"`
}

// SnapshotFacts is one file that is, or claims to be, an etcd snapshot.
type SnapshotFacts struct {
	Path     string    `json:"path"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
	// PathBytes is the path where it is no UTF-8, which JSON cannot carry as text.
	PathBytes []byte `json:"pathBytes,omitempty"`
	// SHA256 is the digest of the whole file.
	SHA256 string `json:"sha256,omitempty"`
	// Trailer tells whether the file ends in the digest that etcd's server
	// appends, and whether it is right.
	Trailer Trailer `json:"trailer"`
	// DB is what it holds; unknown when the file is no usable db.
	DB Known[DB] `json:"db"`
	// Keys is the number of live keys.
	Keys int64 `json:"keys"`
	// Damage lists every defect.
	Damage []Damage `json:"damage,omitempty"`
	// Device identifies the file system on its machine; 0 when not known.
	Device uint64 `json:"device,omitempty"`
	// Hazards is what in its objects would hurt after a restore; asked for
	// sound snapshots.
	Hazards Known[Hazards] `json:"hazards,omitzero"`
	// OfLogs names the members on its host whose WAL has the same history, proven by the writes
	// that both have. Only members that do not serve are compared.
	OfLogs []string `json:"ofLogs,omitempty"`
	// ForkedFromLogs names those whose WAL has other writes than it has, up to its last entry.
	ForkedFromLogs []string `json:"forkedFromLogs,omitempty"`
	// Stray tells that it lies where salvor.yaml names no place of snapshots.
	Stray bool `json:"stray,omitempty"`
	// Packed says how the file is packed, such as "gzip" or "gzip + tar", or "split" for
	// the first of several pieces; empty for a plain one. There is, or may be, a snapshot in it while Trailer is empty.
	Packed string `json:"packed,omitempty"`
	// Unpack is the command that unpacks it, where a single one does.
	Unpack string `json:"unpack,omitempty"`
	// Unfinished tells a file named .part that lacks its end: it is being saved, or that
	// was interrupted.
	Unfinished bool `json:"unfinished,omitempty"`
}

// PackedSplit is how a snapshot is packed that lies in several files, of which Path is the first.
const PackedSplit = "split"

// ReadWhole tells whether all of the file was read, and not only its beginning,
// or nothing.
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
	// TrailerUnread is that of a file of which only the beginning was read.
	TrailerUnread Trailer = "unread"
)

// WitnessFacts is the highest revision that somebody outside etcd has noted.
type WitnessFacts struct {
	Path     string       `json:"path"`
	Revision Known[int64] `json:"revision"`
	// At is when that was.
	At time.Time `json:"at,omitzero"`
}

// Content is the fingerprint of all live keys at one revision, the same for a
// file at rest and for a running member: the oracle after a recovery.
type Content struct {
	Revision int64 `json:"revision"`
	Keys     int64 `json:"keys"`
	// SHA256 covers, for each live key in byte order, its key, value, create
	// revision, modification revision and version, each length-prefixed.
	SHA256 string `json:"sha256"`
}

// Changes counts what a db holds above a revision.
type Changes struct {
	// Since is that revision, Revisions how many there are above it.
	Since     int64 `json:"since"`
	Revisions int64 `json:"revisions"`
	// Changed and Deleted count distinct keys.
	Changed int64 `json:"changed"`
	Deleted int64 `json:"deleted"`
	// Objects names the first of them in byte order of their keys, up to
	// MaxChangedObjects. What Kubernetes writes by itself (events, leases) is named only
	// where the others leave room.
	Objects []ChangedObject `json:"objects,omitempty"`
}

// MaxChangedObjects bounds Changes.Objects.
const MaxChangedObjects = 50

// ChangedObject is one key that a restore would put back to an older state.
type ChangedObject struct {
	// Key is etcd's key, quoted as in Go when it is not printable.
	Key string `json:"key"`
	// Change is "created", "changed" or "deleted": what happened to the key
	// since, and would be undone.
	Change string `json:"change"`
	// Written is when somebody wrote the object last, as far as it says so itself.
	Written time.Time `json:"written,omitzero"`
	// Images are those of the object's pod or pod template.
	Images []string `json:"images,omitempty"`
}

// Host finds the facts of a host by name.
func (f Facts) Host(name string) (HostFacts, bool) {
	for _, h := range f.Hosts {
		if h.Name == name {
			return h, true
		}
	}
	return HostFacts{}, false
}

// GivenUp tells a host that the operator calls gone, and of which nothing says otherwise.
func (f Facts) GivenUp(name string) bool {
	own, _ := f.Config.Host(name)
	h, _ := f.Host(name)
	return own.Gone && !h.Reached.OK && len(h.Heard) == 0
}

// Member finds the facts of a member by name.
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
