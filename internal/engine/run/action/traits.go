package action

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Traits are what an order of steps, a resume and a run without some of its machines
// go by: they need not know the actions.
type Traits struct {
	// Stops is the process that does not run from then on, Frees the one that may run
	// again; Starts tells that this one does run when the action is done.
	Stops, Frees Process
	Starts       bool
	// Reads tells that it reads files of a member that was stopped for it.
	Reads bool
	// Empties is the folder that it moves out of its place, Fills the one that it moves
	// there.
	Empties, Fills string
	// Changes tells that it changes a living cluster, in which one thing changes at a time.
	Changes bool
	// Awaits is what it only waits for: processes that others start.
	Awaits cluster.Role
	// Asks is what it needs one of, whichever is left.
	Asks cluster.Role
	// Completes is the kind of step without which, on the same machine, it makes no sense.
	Completes Kind
	// From is another host that takes part.
	From string
	// Spare tells when a run may go on without it; Once is the process that has to be
	// stopped before that.
	Spare Spare
	Once  Process
	// Partly tells that it may have had a part of its effect when it is not done: a way
	// back begins with what was begun.
	Partly bool
	// Lasts tells that a verdict asks again whether it is still done.
	Lasts bool
	// Minor tells that a machine on which there is nothing else to do may be away.
	Minor bool
	// Boots tells that its machine may be off: the run waits for it, and keeps no mirror there.
	Boots bool
	// Whole names steps that count only together: while one is missing, a resume does all again.
	Whole string
}

// Process is one of a control plane's, on the step's host.
type Process struct {
	Role cluster.Role
	// Member is the name of one of etcd's.
	Member string
}

// RoleEtcd is what a member of etcd is, beside the roles of what stands on it.
const RoleEtcd cluster.Role = "etcd"

func member(name string) Process { return Process{Role: RoleEtcd, Member: name} }

// Spare tells when a run may go on without an action.
type Spare int

// The cases.
const (
	// Needed: never.
	Needed Spare = iota
	// NeededForQuorum: as long as a quorum of members is left.
	NeededForQuorum
	// Dispensable: always. It concerns what stands on etcd, and verification tells what
	// is missing.
	Dispensable
)

// Left is who a run goes on with after machines or steps have failed it.
type Left struct {
	Case string
	// Members are those that are left of the expected ones, and Quorum is how many a
	// majority of all is. Without any, none is missing.
	Members []cluster.Member
	Quorum  int
	// APIServers are the nodes whose API servers came up or are to; First is the host
	// of the first of them.
	APIServers []cluster.Node
	First      string
	// Lost are the names of nodes that are missing.
	Lost map[string]bool
}

// fewer is an action that speaks through others or waits for them: it can do with those
// that are left, perhaps from another host.
type fewer interface {
	with(host string, l Left) (Action, string)
}

// With gives an action, and its host, as they are with those that are left.
func With(a Action, host string, l Left) (Action, string) {
	if f, ok := a.(fewer); ok {
		return f.with(host, l)
	}
	return a, host
}

// instead gives the member through which the cluster is spoken to, and its host.
func (l Left) instead(host, name string) (h, m string) {
	if len(l.Members) == 0 || slices.ContainsFunc(l.Members, func(m cluster.Member) bool { return m.Name == name }) {
		return host, name
	}
	return l.Members[0].Host, l.Members[0].Name
}

// urls are those of the API servers that are left, with the host through which they
// are spoken to.
func (l Left) urls(host string) (urls []string, through string) {
	for _, n := range l.APIServers {
		urls = append(urls, n.API)
	}
	if len(urls) > 0 && !slices.ContainsFunc(l.APIServers, func(n cluster.Node) bool { return n.Host == host }) {
		host = l.APIServers[0].Host
	}
	return urls, host
}

// undoer is an action whose opposite needs no look at the whole plan.
type undoer interface{ undo() []Action }

// Undo gives the actions that take an action back, if it has any.
func Undo(a Action) []Action {
	if u, ok := a.(undoer); ok {
		return u.undo()
	}
	return nil
}
