package action

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Traits describes an action generically, so that the code that orders, resumes and skips steps does
// not need to know each action type.
type Traits struct {
	// Stops is the process that the action stops and disables. Enables is the process that it allows
	// to run again, and Starts is true if that process is running when the action is done.
	Stops, Enables Process
	Starts         bool
	// MayStart says which other members it can start, for example by restarting their kubelet.
	MayStart Reach
	// WritesSetup is true if it changes files that the node's programs read.
	WritesSetup bool
	// ReadsMemberFiles is true if the action reads the files of a member that was stopped for this purpose.
	ReadsMemberFiles bool
	// Empties is the path that the action moves a directory away from. Fills is the path that it
	// moves a directory to.
	Empties, Fills string
	// ChangesCluster is true if the action changes a live cluster. Such actions run one at a time.
	ChangesCluster bool
	// Awaits is the role of the processes that the action waits for. Other steps start them.
	Awaits cluster.Role
	// Queries is a role of which the action needs any one working process.
	Queries cluster.Role
	// Completes is the kind of a preceding step on the same host. If that step is skipped or fails,
	// this one is pointless and is skipped too.
	Completes Kind
	// SourceHost is another host that the action involves.
	SourceHost string
	// Optional says when a run may continue without the action. If OnceStopped is set, that process
	// must also have been stopped.
	Optional    Optionality
	OnceStopped Process
	// NonAtomic is true if the action can take partial effect, so a rollback must undo it as soon as
	// it has started.
	NonAtomic bool
	// Persists is true if verification checks that the effect is still present.
	Persists bool
	// Minor is true if a host that has only such actions may be unreachable when the run starts.
	Minor bool
	// Boots is true if the host may be powered off. The run waits for it, and does not mirror the
	// journal there.
	Boots bool
	// Group names a set of steps that count only together. If one is not done, a resume repeats all.
	Group string
	// CleansUp is true if the action removes what the other steps of its group have created. It runs even after an interrupt.
	CleansUp bool
}

// Process identifies a control plane process on the step's host.
type Process struct {
	Role cluster.Role
	// Member is the member's name, if Role is RoleEtcd.
	Member string
}

// RoleEtcd is the role of an etcd member, in addition to the roles of the Kubernetes components.
const RoleEtcd cluster.Role = "etcd"

func memberProcess(name string) Process { return Process{Role: RoleEtcd, Member: name} }

// Optionality says when a run may continue without an action.
type Optionality int

// The values of Optionality.
const (
	// Required means that the run never continues without the action.
	Required Optionality = iota
	// OptionalWithQuorum means that the run continues as long as a quorum of members remains.
	OptionalWithQuorum
	// AlwaysOptional means that the run always continues. etcd does not depend on the action, and
	// verification reports what is missing.
	AlwaysOptional
)

// Remaining describes what a run still has to work with after hosts or steps have failed.
type Remaining struct {
	Case string
	// Members are the expected members that remain. The list is empty if none is missing. Quorum is
	// the majority of all configured members.
	Members []cluster.Member
	Quorum  int
	// APIServers are the nodes whose API servers are up or still to be started. FirstAPIHost is the
	// host of the first of them.
	APIServers   []cluster.Node
	FirstAPIHost string
	// LostNodes is the set of the names of missing nodes.
	LostNodes map[string]bool
}

// adapter is an action that uses or waits for other hosts. It can be adapted to those that remain, and
// may then run on a different host.
type adapter interface {
	adapt(host string, l Remaining) (Action, string)
}

// Adapt returns the action and its host, adapted to the remaining members, API servers and nodes.
func Adapt(a Action, host string, l Remaining) (Action, string) {
	if f, ok := a.(adapter); ok {
		return f.adapt(host, l)
	}
	return a, host
}

// memberOrFirst returns the given host and member if it remains, or else the first remaining member.
func (l Remaining) memberOrFirst(host, name string) (h, m string) {
	if len(l.Members) == 0 || slices.ContainsFunc(l.Members, func(m cluster.Member) bool { return m.Name == name }) {
		return host, name
	}
	return l.Members[0].Host, l.Members[0].Name
}

func (l Remaining) apiURLs() (urls []string) {
	for _, n := range l.APIServers {
		urls = append(urls, n.API)
	}
	return urls
}

// apiHost returns the host to query: the planned one if its API server remains, or else the first that does.
func (l Remaining) apiHost(planned string) string {
	if len(l.APIServers) == 0 || slices.ContainsFunc(l.APIServers, func(n cluster.Node) bool { return n.Host == planned }) {
		return planned
	}
	return l.APIServers[0].Host
}

// undoer is an action that can be undone without knowing the rest of the plan.
type undoer interface{ undo() []Action }

// Undo returns the actions that undo a, or nil if it has none.
func Undo(a Action) []Action {
	if u, ok := a.(undoer); ok {
		return u.undo()
	}
	return nil
}
