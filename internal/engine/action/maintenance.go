package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindCompact is the Kind of Compact.
const KindCompact Kind = "compact"

// Compact discards the history below a revision.
type Compact struct {
	// Through is the member that the request is sent to.
	Through  string `json:"through"`
	Revision int64  `json:"revision"`
}

// Kind implements Action.
func (Compact) Kind() Kind { return KindCompact }

// Risk implements Action.
func (Compact) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (Compact) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a Compact) Text() i18n.Text {
	return i18n.New("action.compact",
		"Compact the history below revision %d; current values are kept", a.Revision)
}

// KindDefragment is the Kind of Defragment.
const KindDefragment Kind = "defragment"

// Defragment rewrites a member's db without its free pages. The member does not respond in the
// meantime, so a leader transfers its leadership first.
type Defragment struct {
	Member string `json:"member"`
}

// Kind implements Action.
func (Defragment) Kind() Kind { return KindDefragment }

// Risk implements Action.
func (Defragment) Risk() Risk { return RiskLow }

// Traits implements Action.
func (Defragment) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a Defragment) Text() i18n.Text {
	return i18n.New("action.defragment",
		"Defragment %s; it does not respond while this runs", a.Member)
}

// KindDisarmAlarm is the Kind of DisarmAlarm.
const KindDisarmAlarm Kind = "disarm-alarm"

// DisarmAlarm clears one type of alarm on all members, once its cause is gone.
type DisarmAlarm struct {
	// Through is the member that the request is sent to.
	Through string `json:"through"`
	Type    string `json:"type"`
}

// Kind implements Action.
func (DisarmAlarm) Kind() Kind { return KindDisarmAlarm }

// Risk implements Action.
func (DisarmAlarm) Risk() Risk { return RiskLow }

// Traits implements Action.
func (DisarmAlarm) Traits() Traits { return Traits{} }

// Text implements Action.
func (a DisarmAlarm) Text() i18n.Text {
	return i18n.New("action.disarm-alarm", "Disarm the %s alarm", a.Type)
}
