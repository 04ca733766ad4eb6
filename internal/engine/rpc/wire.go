package rpc

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// The core methods, in addition to those that are built into package transport.
const (
	methodObserve = "observe"
	methodChanges = "changes"
	methodProbe   = "probe"
	methodDone    = "done"

	methodEvidence = "evidence"
	methodJournals = "journals"
)

// request is the common part of all parameters: the configuration, and the name of the called host
// in it.
type request struct {
	Config cluster.Config `json:"config"`
	Host   string         `json:"host"`
	// Within is how long the caller waits for the response. 0 means no limit.
	Within time.Duration `json:"within,omitempty"`
}

// host returns the configuration of the called host.
func (q request) host() (cluster.Host, error) {
	h, ok := q.Config.Host(q.Host)
	if !ok {
		return h, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("host %q is not in the configuration", q.Host)}
	}
	return h, nil
}

// members returns the members on the called host.
func (q request) members() []cluster.Member {
	return slices.DeleteFunc(slices.Clone(q.Config.Members), func(m cluster.Member) bool { return m.Host != q.Host })
}

type changesParams struct {
	request
	Since []int64 `json:"since"`
}

// ActionParams identifies an action of a case on a host.
type ActionParams struct {
	request
	Case string          `json:"case"`
	Kind action.Kind     `json:"kind"`
	Do   json.RawMessage `json:"do"`
}

type doneResult struct {
	State  action.State    `json:"state"`
	Result json.RawMessage `json:"result,omitempty"`
}

// ProbeRequest selects the checks to run on a member.
type ProbeRequest struct {
	Member string `json:"member"`
	// HashAt requests the HashKV at this revision, unless it is 0.
	HashAt int64 `json:"hashAt,omitempty"`
	// HashDB asks for the hash of a stopped member's db.
	HashDB bool `json:"hashDB,omitempty"`
	// ContentAt requests the content fingerprint at this revision, unless it is 0.
	ContentAt int64 `json:"contentAt,omitempty"`
	// WatchFrom requests a test watch from this revision, unless it is 0.
	WatchFrom int64 `json:"watchFrom,omitempty"`
	// Live requests the member's status.
	Live bool `json:"live,omitempty"`
	// Files requests a quick inspection of the member's data dir.
	Files bool `json:"files,omitempty"`
	// Start requests the settings of the member's next start.
	Start bool `json:"start,omitempty"`
}

// ProbeAnswer holds the results for a ProbeRequest.
type ProbeAnswer struct {
	Hash    cluster.Known[cluster.HashKV]  `json:"hash"`
	Content cluster.Known[cluster.Content] `json:"content"`
	// ContentCompacted is true if Content is unknown because its revision has been compacted.
	ContentCompacted bool `json:"contentCompacted,omitempty"`
	// Compacted reports whether the watch was rejected as compacted.
	Compacted cluster.Known[bool] `json:"compacted"`
	// Live is the member's status.
	Live cluster.Known[cluster.LiveMember] `json:"live,omitzero"`
	// Files is the result of inspecting the data dir.
	Files cluster.Known[cluster.DataDir] `json:"files,omitzero"`
	// Start describes the member's next start.
	Start cluster.Known[cluster.NextStart] `json:"start,omitzero"`
}

type probeParams struct {
	request
	ProbeRequest
}
