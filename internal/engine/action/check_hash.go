package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindCheckHash is the Kind of CheckHash.
const KindCheckHash Kind = "check-hash"

// CheckHash waits until a seed member serves, and compares its hash with the one that was computed from
// its source. It must precede the API servers, which compact that revision.
// Its result is the hash, or zero if that came too late.
type CheckHash struct {
	Member string `json:"member"`
	// Built is the directory in which the member's data dir was built.
	Built string `json:"built"`
}

// Kind implements Action.
func (CheckHash) Kind() Kind { return KindCheckHash }

// Risk implements Action.
func (CheckHash) Risk() Risk { return RiskNone }

// Traits implements Action.
func (CheckHash) Traits() Traits { return Traits{} }

// Text implements Action.
func (a CheckHash) Text() i18n.Text {
	return i18n.New("action.check-hash", "Compare the hash of %s with that of the source", a.Member)
}
