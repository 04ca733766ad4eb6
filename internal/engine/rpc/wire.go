package rpc

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// The methods beside those that package host builds in.
const (
	methodObserve = "observe"
	methodChanges = "changes"
	methodProbe   = "probe"
	methodDone    = "done"

	methodEvidence = "evidence"
)

// question is the common part: which control plane, and which of its hosts the
// asked machine is.
type question struct {
	Config cluster.Config `json:"config"`
	Host   string         `json:"host"`
	// Within is how long the asker waits for the answer; 0 sets no limit.
	Within time.Duration `json:"within,omitempty"`
}

// host finds the asked machine in the configuration.
func (q question) host() (cluster.Host, error) {
	h, ok := q.Config.Host(q.Host)
	if !ok {
		return h, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("host %q is not in the configuration", q.Host)}
	}
	return h, nil
}

// members are those of the asked machine.
func (q question) members() []cluster.Member {
	return slices.DeleteFunc(slices.Clone(q.Config.Members), func(m cluster.Member) bool { return m.Host != q.Host })
}

type changesParams struct {
	question
	Since []int64 `json:"since"`
}

// ActionParams name an action of a case on a host.
type ActionParams struct {
	question
	Case string          `json:"case"`
	Kind action.Kind     `json:"kind"`
	Do   json.RawMessage `json:"do"`
}

type doneResult struct {
	State  action.State    `json:"state"`
	Result json.RawMessage `json:"result,omitempty"`
}

// ProbeRequest asks a live member for fingerprints.
type ProbeRequest struct {
	Member string `json:"member"`
	// HashAt is the revision of the HashKV wanted; 0 asks for none.
	HashAt int64 `json:"hashAt,omitempty"`
	// HashDB asks for the hash of a stopped member's db.
	HashDB bool `json:"hashDB,omitempty"`
	// ContentAt is the revision of the content wanted; 0 asks for none.
	ContentAt int64 `json:"contentAt,omitempty"`
	// WatchFrom is a revision from which a watch is tried; 0 tries none.
	WatchFrom int64 `json:"watchFrom,omitempty"`
	// Live asks what the member says of itself.
	Live bool `json:"live,omitempty"`
	// Files asks for a glance at the member's files.
	Files bool `json:"files,omitempty"`
}

// ProbeAnswer holds what was asked for.
type ProbeAnswer struct {
	Hash    cluster.Known[cluster.HashKV]  `json:"hash"`
	Content cluster.Known[cluster.Content] `json:"content"`
	// ContentCompacted tells that the content is unknown because the cluster
	// has given up that revision since.
	ContentCompacted bool `json:"contentCompacted,omitempty"`
	// Compacted tells whether the watch was refused as compacted.
	Compacted cluster.Known[bool] `json:"compacted"`
	// Live is what the member says of itself.
	Live cluster.Known[cluster.LiveMember] `json:"live,omitzero"`
	// Files is what a glance at its files told.
	Files cluster.Known[cluster.DataDir] `json:"files,omitzero"`
}

type probeParams struct {
	question
	ProbeRequest
}
