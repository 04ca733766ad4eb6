// Package catalog defines a vault's signed documents (manifests, proofs, holds and receipts) and
// the Entry that combines them for one backup. It does no I/O.
package catalog

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Format is the version of the documents. Readers refuse a higher one.
const Format = 1

// Manifest describes one backup. It is uploaded last: a backup without one does not exist.
type Manifest struct {
	Format   int       `json:"format"`
	ID       string    `json:"id"`
	Created  time.Time `json:"created"` // by the clock of the host that took the backup
	Cluster  Cluster   `json:"cluster"`
	Revision int64     `json:"revision"`           // the highest etcd revision in the backup
	Highest  int64     `json:"highest,omitempty"`  // the highest revision that any member had reached at the time
	Source   string    `json:"source,omitempty"`   // a human-readable description of where the data came from
	Salvaged bool      `json:"salvaged,omitempty"` // true if built from data dirs while every member was down
	// WithoutQuorum is true if the member that it was read from had no quorum.
	WithoutQuorum bool `json:"without_quorum,omitempty"`
	// Unchecked is true if the cluster could not be compared with earlier backups.
	Unchecked  bool              `json:"identity_unchecked,omitempty"`
	Members    []Member          `json:"members,omitempty"`
	Parts      []Part            `json:"parts"`
	Recipients []string          `json:"recipients,omitempty"` // fingerprints of the keys that can decrypt it; empty if it is not encrypted
	Tools      map[string]string `json:"tools,omitempty"`      // versions, by tool name
	Missing    []Note            `json:"missing,omitempty"`    // what should be in the backup but is not
	Log        LogPosition       `json:"log,omitzero"`         // the position in the shipped log; absent if no log was shipped
	History    History           `json:"history,omitzero"`
	// Comparison is absent for a single member, a salvaged backup, and one that an older version took.
	Comparison *Comparison `json:"comparison,omitempty"`
	// Objects is present if the backup was taken through the API. It then has no etcd snapshot.
	Objects *Objects `json:"objects,omitempty"`
}

// Objects describes a backup that was taken through the API. Resources are named like "deployments.apps".
type Objects struct {
	// Count is the number of objects.
	Count int `json:"count"`
	// Later lists the resources that could not be read at the backup's revision, and were read a little later.
	Later []string `json:"later,omitempty"`
	// Excluded lists the resources that managed.exclude left out.
	Excluded []string `json:"excluded,omitempty"`
}

// ResourceUnread is the code of the note for a resource that the API server did not return in full. Its
// arguments are "resource" and "why".
const ResourceUnread = "resource-unread"

// Unread returns the resources that have the note ResourceUnread.
func (m Manifest) Unread() (resources []string) {
	for _, n := range m.Missing {
		if n.Code == ResourceUnread {
			resources = append(resources, n.Args["resource"])
		}
	}
	return resources
}

// Lacks reports whether a resource was unread or excluded.
func (m Manifest) Lacks(resource string) bool {
	return m.Objects != nil && cluster.MatchesResource(append(m.Unread(), m.Objects.Excluded...), resource)
}

// History describes the etcd cluster that a backup is of. Each backup inherits it from the
// previous one, so it survives pruning.
type History struct {
	// Began is when the first backup of this etcd cluster was taken.
	Began time.Time `json:"began,omitzero"`
	// Accepted is when `salvor backup --new-cluster` last ran on it.
	Accepted time.Time `json:"accepted,omitzero"`
	// LeftBehind lists the histories that the cluster has left without Salvor, and whose loss no operator has accepted.
	LeftBehind []cluster.LeftHistory `json:"left_behind,omitempty"`
	// Uncompared is true if the cluster could not be compared with all of the vault, so that LeftBehind may lack a history.
	Uncompared bool `json:"uncompared,omitempty"`
	// Entry is a raft entry that the cluster had applied before the backup was taken. It is not inherited.
	Entry RaftEntry `json:"entry,omitzero"`
	// After is present if the clock was behind an earlier backup's. It is a time just after that backup.
	After time.Time `json:"after,omitzero"`
}

// RaftEntry identifies a committed raft entry.
type RaftEntry struct {
	Index uint64 `json:"index"`
	// Sum is its digest, which differs between histories. It is absent if the WAL could not be read.
	Sum string `json:"sum,omitempty"`
}

// Order returns a time that sorts backups in the order in which they were taken, even if a clock was set back.
func (m Manifest) Order() time.Time {
	if m.History.After.After(m.Created) {
		return m.History.After
	}
	return m.Created
}

// Compared reports whether History.LeftBehind is complete. That takes a quorum, unless an operator has accepted
// the cluster with this backup.
func (m Manifest) Compared() bool {
	accepts := !m.History.Accepted.Before(m.Order())
	return !m.History.Uncompared && (m.TookWrites() || accepts)
}

// OtherCluster is the code of the note that marks a backup as coming from a different cluster than
// the previous backup under the same name. Its arguments are "is" and "was".
const OtherCluster = "other-cluster"

// OfOtherCluster reports whether the backup carries the note OtherCluster.
func (m Manifest) OfOtherCluster() bool {
	return slices.ContainsFunc(m.Missing, func(n Note) bool { return n.Code == OtherCluster })
}

// TookWrites reports whether the cluster accepted writes when the backup was taken. If not,
// its data may be older than the backup.
func (m Manifest) TookWrites() bool { return !m.Salvaged && !m.WithoutQuorum }

// PeerURLs returns the peer URLs of all members.
func (m Manifest) PeerURLs() (urls []string) {
	for _, member := range m.Members {
		urls = append(urls, member.PeerURLs...)
	}
	return urls
}

// Misdated reports whether t is so far in the future that it must come from a wrong clock.
func Misdated(t, now time.Time) bool { return t.After(now.Add(time.Minute)) }

// LogPosition is a backup's position in the shipped log.
type LogPosition struct {
	Timeline string `json:"timeline"`
	Index    uint64 `json:"index"` // the raft index of an entry in the backup, shortly before its last one
}

// Cluster identifies the cluster that a backup was taken from.
type Cluster struct {
	Name          string `json:"name,omitempty"`
	ID            string `json:"id,omitempty"`              // the etcd cluster ID in hexadecimal; a restore changes it
	KubeSystemUID string `json:"kube_system_uid,omitempty"` // the UID of the kube-system namespace; a restore preserves it
}

// Key returns a value that is the same for all backups of one cluster.
func (c Cluster) Key() string {
	if c.KubeSystemUID != "" {
		return "uid:" + c.KubeSystemUID
	}
	return "id:" + c.ID
}

// Match returns an error if c and want are different clusters. It compares the kube-system UID if
// both have one, and otherwise the etcd cluster ID. It also fails if neither can be compared.
func (c Cluster) Match(want Cluster) error {
	switch {
	case c.KubeSystemUID != "" && want.KubeSystemUID != "":
		if c.KubeSystemUID != want.KubeSystemUID {
			return i18n.Errorf("backup is from another cluster: its kube-system UID is %s, but this cluster's is %s", c.KubeSystemUID, want.KubeSystemUID)
		}
	case c.ID != "" && want.ID != "":
		if c.ID != want.ID {
			return i18n.Errorf("backup is from another cluster: its etcd cluster ID is %s, but this cluster's is %s", c.ID, want.ID)
		}
	default:
		return i18n.Errorf("cannot tell whether the backup is from this cluster: neither the kube-system UID nor the etcd cluster ID is known for both")
	}
	return nil
}

// Member is an etcd member at the time of the backup.
type Member struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Version string `json:"version,omitempty"`
	// PeerURLs identify the hosts that the cluster ran on.
	PeerURLs []string `json:"peer_urls,omitempty"`
}

// Part is one stream of a backup and the object that holds it.
type Part struct {
	Name   string `json:"name"`   // "etcd.snapshot", "etcd.index", "bundle.tar"
	Object string `json:"object"` // the file name, in the manifest's directory
	// Encoding lists the transformations in the order they were applied: "zstd", "age".
	Encoding []string `json:"encoding"`
	Plain    Digest   `json:"plain"`
	Sealed   Digest   `json:"sealed"`
	Chunk    int64    `json:"chunk"`  // stored bytes per chunk; the last chunk may be shorter
	Chunks   []string `json:"chunks"` // the SHA-256 of each chunk, in hexadecimal
	// Frames has the offset in the zstd stream at which each further 4 MiB of the plaintext start a frame. It may be absent.
	Frames []int64 `json:"frames,omitempty"`
}

// Digest is the size and SHA-256 of a stream.
type Digest struct {
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"` // hexadecimal
}

// Note is a message, stored as a code and its arguments.
//
// Package i18n renders it.
type Note struct {
	// Code identifies the message, and does not change between versions.
	Code string            `json:"code"`
	Args map[string]string `json:"args,omitempty"`
}

// Proof records the result of a test-restore of a backup.
type Proof struct {
	Backup string    `json:"backup"`
	Who    string    `json:"who"`
	When   time.Time `json:"when"`
	From   string    `json:"from"` // the target it was fetched from
	// Level is the verification level of `salvor snapshot check`, from 0 to 5. At level 4, a
	// temporary etcd served the data, or a temporary API server if the backup was taken through the API.
	Level    int           `json:"level"`
	Passed   bool          `json:"passed"`
	Duration time.Duration `json:"duration_ns"` // the time to fetch and restore the backup
	Notes    []Note        `json:"notes,omitempty"`
}

// Hold protects a backup from pruning until it expires or is released.
type Hold struct {
	Backup string    `json:"backup"`
	Who    string    `json:"who"`
	When   time.Time `json:"when"`
	Why    string    `json:"why"`
	// Until is when it expires. It is absent if it never does.
	Until time.Time `json:"until,omitzero"`
}

// HoldsAt returns the holds that have not expired at a time.
func (e Entry) HoldsAt(now time.Time) []Hold {
	return slices.DeleteFunc(slices.Clone(e.Holds), func(h Hold) bool { return !h.Until.IsZero() && h.Until.Before(now) })
}

// Receipt records that a copy was read back and matched its digests.
type Receipt struct {
	Backup      string    `json:"backup"`
	Target      string    `json:"target"`
	Medium      string    `json:"medium,omitempty"` // the label of the removable medium
	When        time.Time `json:"when"`
	LockedUntil time.Time `json:"locked_until,omitzero"`
	Sealed      []Digest  `json:"sealed"` // as read back, in the order of the manifest's parts
	// Thinned withdraws the target's receipts up to When, because the copy was deleted for lack of space.
	Thinned bool `json:"thinned,omitempty"`
}

// Trust indicates where the key that verified a manifest came from.
type Trust string

// The sources of a verification key.
const (
	TrustConfigured Trust = "configured" // a key from the caller's configuration or private key file
	TrustVault      Trust = "vault"      // a key stored in the vault, which is only as trustworthy as the vault
)

// CopyState is the state of a copy, as far as it is known without reading the data.
type CopyState string

// The states of a copy.
const (
	Complete    CopyState = "whole"   // the manifest and all parts exist, with the expected sizes
	Damaged     CopyState = "damaged" // the manifest exists, but a part is missing or has the wrong size
	Incomplete  CopyState = "partly"  // there is no valid manifest, so the copy is incomplete
	Unavailable CopyState = "away"    // known only from a receipt, because the target is unavailable
)

// Copy is a backup on one target.
type Copy struct {
	Target string    `json:"target"`
	State  CopyState `json:"state"`
	// Why explains in English why the copy is damaged or incomplete.
	Why string `json:"why,omitempty"`
	// WhyText is Why as a translatable message.
	WhyText     i18n.Text `json:"whyText,omitzero"`
	Medium      string    `json:"medium,omitempty"`
	LockedUntil time.Time `json:"locked_until,omitzero"`
	ReadBack    time.Time `json:"read_back,omitzero"` // when the copy was last read back and verified
}

// SetState records that the copy is damaged or incomplete, and why.
func (c *Copy) SetState(state CopyState, why i18n.Text) {
	c.State, c.Why, c.WhyText = state, why.String(), why
}

// Explain returns why the copy is damaged or incomplete, for printing.
func (c Copy) Explain() i18n.Text { return i18n.Recorded(c.Why, c.WhyText) }

// Entry is everything that the vault knows about one backup.
type Entry struct {
	Manifest Manifest  `json:"manifest"`
	Trust    Trust     `json:"trust"`
	Signer   string    `json:"-"` // the verification key of the manifest
	Copies   []Copy    `json:"copies"`
	Proofs   []Proof   `json:"proofs,omitempty"`
	Holds    []Hold    `json:"holds,omitempty"`
	Receipts []Receipt `json:"receipts,omitempty"`
}

// decodedLevel is the level at which every object was decoded. It is enough for a backup that was taken
// through the API, because the next level needs a kube-apiserver binary, unless that level has failed.
const decodedLevel = 3

// Proven returns the newest proof of at least the given level. It returns false if there is none,
// or if a later proof of any level failed.
func (e Entry) Proven(level int) (Proof, bool) {
	failedInAPIServer := slices.ContainsFunc(e.Proofs, func(p Proof) bool { return !p.Passed && p.Level == decodedLevel })
	if e.Manifest.Objects != nil && !failedInAPIServer {
		level = min(level, decodedLevel)
	}
	var last Proof
	for _, p := range e.Proofs {
		if counts := p.Level >= level || !p.Passed; counts && !p.When.Before(last.When) {
			last = p
		}
	}
	return last, last.Passed
}

// Recoverable reports whether a complete copy is known, even on an unavailable target.
func (e Entry) Recoverable() bool {
	return slices.ContainsFunc(e.Copies, func(c Copy) bool { return c.State == Complete || c.State == Unavailable })
}

// Thinned reports whether the last copy on a target was deleted for lack of space.
func (e Entry) Thinned(target string) bool {
	var last Receipt
	for _, r := range e.Receipts {
		withdraws := r.Thinned && r.When.Equal(last.When)
		if r.Target == target && (withdraws || r.When.After(last.When)) {
			last = r
		}
	}
	return last.Thinned
}

// LockedUntil returns when the last object lock on any copy expires.
func (e Entry) LockedUntil() time.Time {
	var last time.Time
	for _, c := range e.Copies {
		if c.LockedUntil.After(last) {
			last = c.LockedUntil
		}
	}
	return last
}

// Newer reports whether a is newer than b, comparing time, then revision, then ID.
func Newer(a, b Manifest) bool {
	if !a.Created.Equal(b.Created) {
		return a.Created.After(b.Created)
	}
	if a.Revision != b.Revision {
		return a.Revision > b.Revision
	}
	return a.ID > b.ID
}

// StoredBytes returns the size of the parts on a target.
func (m Manifest) StoredBytes() (n int64) {
	for _, p := range m.Parts {
		n += p.Sealed.Size
	}
	return n
}

// Part returns the part with the given name.
func (m Manifest) Part(name string) (Part, bool) {
	for _, p := range m.Parts {
		if p.Name == name {
			return p, true
		}
	}
	return Part{}, false
}

// Check rejects a manifest that is inconsistent or could refer to objects outside its directory,
// even if it is correctly signed.
func (m Manifest) Check() error {
	switch {
	case m.Format > Format:
		return i18n.Errorf("manifest has format %d, but this version supports only up to %d; upgrade salvor", m.Format, Format)
	case m.Format < 1 || CheckName(m.ID) != nil || m.Created.IsZero() || len(m.Parts) == 0:
		return i18n.Errorf("manifest is missing its format, ID, creation time or parts")
	}
	seen := map[string]bool{}
	for _, p := range m.Parts {
		if err := p.check(); err != nil {
			return i18n.Errorf("manifest part %q: %w", p.Name, err)
		}
		if seen[p.Object] {
			return i18n.Errorf("manifest lists object %s twice", p.Object)
		}
		seen[p.Object] = true
	}
	return nil
}

func (p Part) check() error {
	if CheckName(p.Name) != nil || CheckName(p.Object) != nil {
		return i18n.Errorf("invalid name")
	}
	if p.Chunk <= 0 || p.Chunk > 1<<30 || p.Sealed.Size < 0 || p.Plain.Size < 0 {
		return i18n.Errorf("invalid sizes")
	}
	if want := (p.Sealed.Size + p.Chunk - 1) / p.Chunk; int64(len(p.Chunks)) != want {
		return i18n.Errorf("got %d {digest|digests} for %d {chunk|chunks}", len(p.Chunks), want)
	}
	return nil
}
