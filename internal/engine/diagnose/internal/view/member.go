package view

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
)

// Member is one configured member with its facts and diagnosed state.
type Member struct {
	Config cluster.Member
	Facts  cluster.MemberFacts
	// Now is the time on the member's host, or on the coordinator if that is unknown.
	Now     time.Time
	Reached bool
	// HostGone is true if the operator has declared the member's host permanently lost.
	HostGone bool
	// badClientTLS is true if Salvor's own client certificate, key or CA on the member's host is
	// unusable. A missing response then says nothing about the member.
	badClientTLS bool
	// Distrusted is true if its host has found that no client accepts its certificate. That explains a missing response.
	Distrusted bool
	// Separate is true for an embedded member that has become a cluster of one under the lineage's ID.
	Separate bool
	// Replaced is true if the data belongs to another Kubernetes cluster, whatever its cluster ID.
	Replaced     bool
	State        cluster.State
	StartBlocker StartBlocker
	// Replayed is what its files hold once the WAL is replayed. It is zero unless they were compared.
	Replayed cluster.MeasuredSource
}

func newMember(f cluster.Facts, m cluster.Member) Member {
	member := Member{Config: m, Now: f.At, Facts: unobservedMember(m.Name)}
	h, ok := f.Host(m.Host)
	if !ok || !h.Reached.OK {
		member.HostGone = f.IsGone(m.Host)
		return member
	}
	member.Replayed, _ = f.Compared.Measured(member.SourceID())
	member.Reached, member.badClientTLS = true, h.ClientProblem != ""
	if !h.Reached.Value.Clock.IsZero() {
		member.Now = h.Reached.Value.Clock
	}
	for _, mf := range h.Members {
		if mf.Name == m.Name {
			member.Facts = mf
		}
	}
	member.Distrusted = slices.ContainsFunc(h.Node.Setup.Value.Programs, func(p cluster.Program) bool { return p.Distrusted })
	return member
}

// unobservedMember returns the facts of a member about which nothing is known.
func unobservedMember(name string) cluster.MemberFacts {
	return cluster.MemberFacts{
		Name:    name,
		Process: cluster.Unknown[cluster.ProcessFacts]("not observed"),
		Disk:    cluster.Unknown[cluster.DataDir]("not observed"),
		Live:    cluster.Unknown[cluster.LiveMember]("not observed"),
		Space:   cluster.Unknown[cluster.Space]("not observed"),
	}
}

// Names returns the members' names, separated by commas.
func Names(ms []Member) string {
	out := make([]string, len(ms))
	for i, m := range ms {
		out[i] = m.Config.Name
	}
	return strings.Join(out, ", ")
}

// Linearizable reports whether a member served a linearizable read, which needs a quorum.
func (m Member) Linearizable() bool {
	return chain.MemberResponse(m.Facts.Live, false) == chain.Serving
}

// ClusterID returns the cluster ID that a member reports, or else the one on its disk.
func (m Member) ClusterID() (cluster.ID, bool) {
	if m.Facts.Live.OK {
		return m.Facts.Live.Value.ClusterID, true
	}
	if m.Facts.Disk.OK && m.Facts.Disk.Value.ClusterID.OK {
		return m.Facts.Disk.Value.ClusterID.Value, true
	}
	return 0, false
}

// ID returns the ID that a member reports, or else the one on its disk.
func (m Member) ID() cluster.Known[cluster.ID] {
	if m.Facts.Live.OK {
		return cluster.Is(m.Facts.Live.Value.MemberID)
	}
	if m.Facts.Disk.OK {
		return m.Facts.Disk.Value.MemberID
	}
	return cluster.Unknown[cluster.ID]("not observed")
}

// MemberList returns the member list that a member reports, or else the one in its db.
func (m Member) MemberList() []cluster.MemberEntry {
	if m.Facts.Live.OK && m.Facts.Live.Value.Members.OK {
		return m.Facts.Live.Value.Members.Value
	}
	if m.Facts.Disk.OK && m.Facts.Disk.Value.DB.OK {
		return m.Facts.Disk.Value.DB.Value.Members
	}
	return nil
}

// IsAlone reports whether no other member has joined the cluster that this member lists.
func (m Member) IsAlone() bool {
	joined := 0
	for _, e := range m.MemberList() {
		if e.HasJoined() {
			joined++
		}
	}
	return joined == 1
}

// appliedIndex returns the applied index of the state that MemberList reads.
func (m Member) appliedIndex() uint64 {
	if m.Facts.Live.OK {
		return m.Facts.Live.Value.AppliedIndex
	}
	return m.Facts.Disk.Value.DB.Value.ConsistentIndex
}

// LockedOut reports whether a running member rejects Salvor because it requires authentication.
func (m Member) LockedOut() bool {
	return !m.Facts.Live.OK && m.Facts.Process.OK && m.Facts.Process.Value.Running && m.Facts.Live.Reason == cluster.ReasonLogin
}

// Unresponsive reports whether a member refused the connection, timed out or has lost its port. If the
// query failed for any other reason, or for an unknown one, the member may still be serving.
func Unresponsive(m cluster.MemberFacts) bool {
	return slices.Contains([]cluster.Reason{cluster.ReasonRefused, cluster.ReasonSilent, cluster.ReasonOtherEtcd}, m.Live.Reason)
}

// mayServeUnobserved reports whether a member that gave no status may be serving anyway: it is
// running, and Salvor could not query it or was rejected.
func (m Member) mayServeUnobserved() bool {
	return m.Facts.Process.OK && m.Facts.Process.Value.Running && !m.HasInvalidCert() && !m.Distrusted && (m.badClientTLS || !Unresponsive(m.Facts))
}

// HasInvalidCert reports whether a member's server or peer certificate is expired or not yet valid.
// The member then cannot communicate, and a restart does not help.
func (m Member) HasInvalidCert() bool {
	return slices.ContainsFunc(m.Facts.Certificates, func(c cluster.Known[cluster.Certificate]) bool {
		return c.OK && c.Value.Use != "client" && (Expired(c.Value, m.Now) || NotYetValid(c.Value, m.Now))
	})
}

// WasForced reports whether a member runs with --force-new-cluster, or would at its next start.
func (m Member) WasForced() bool {
	// A server's reset is a run of its own, which only the WAL still shows.
	wasReset := m.Config.Embedded() && len(m.Facts.Disk.Value.Log.Value.Forced) > 0
	if len(m.Facts.Start.Value.Forced) > 0 || wasReset {
		return true
	}
	for _, a := range m.Facts.Process.Value.Command {
		name, value, _ := strings.Cut(strings.TrimLeft(a, "-"), "=")
		if strings.HasPrefix(a, "-") && name == "force-new-cluster" && value != "false" {
			return true
		}
	}
	return false
}

// StartBlocker is why a member must not be started on its intact data dir. It is zero if the member may be.
type StartBlocker struct {
	Reason BlockerReason
	// Detail is the other member's name, or the two versions.
	Detail   string
	Evidence i18n.Text
}

// BlockerReason classifies why a member must not be started on its data dir.
type BlockerReason int

// The reasons why a member must not be started on its data dir.
const (
	NotBlocked BlockerReason = iota
	OwnedByOther
	RestoredBesideOthers
	BinaryTooNew
)

// Expired reports whether a certificate has expired at the given time.
func Expired(c cluster.Certificate, now time.Time) bool { return now.After(c.NotAfter) }

// NotYetValid reports whether the validity of a certificate starts after the given time.
func NotYetValid(c cluster.Certificate, now time.Time) bool { return now.Before(c.NotBefore) }

// Running reports whether a member is running, and so may write during the observation.
func (m Member) Running() bool { return m.Facts.Live.OK || m.Facts.Process.Value.Running }

// AppliedRevision returns the revision that a member has applied.
func (m Member) AppliedRevision() int64 {
	r := m.Facts.Live.Value.Revision
	if d := m.Facts.Disk.Value.DB; m.Facts.Disk.OK && d.OK {
		r = max(r, d.Value.Revision)
	}
	return r
}

// SourceID returns the name of the member's data as a source.
func (m Member) SourceID() string {
	return cluster.Source{Kind: cluster.SourceSurvivor, Name: m.Config.Name}.String()
}
