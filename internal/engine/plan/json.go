package plan

import (
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// stepJSON is the JSON form of a Step, with the action's kind next to its parameters.
type stepJSON struct {
	ID    StepID          `json:"id"`
	Host  string          `json:"host"`
	Kind  action.Kind     `json:"kind"`
	Do    json.RawMessage `json:"do"`
	Text  json.RawMessage `json:"text"`
	Risk  action.Risk     `json:"risk"`
	Needs []StepID        `json:"needs,omitempty"`
	Spare bool            `json:"spare,omitempty"`
	Why   []rules.Code    `json:"why,omitempty"`
}

// MarshalJSON writes the step with its action's kind, data, risk and text.
func (s Step) MarshalJSON() ([]byte, error) {
	do, err := json.Marshal(s.Action)
	if err != nil {
		return nil, i18n.Errorf("encode step %s: %w", s.ID, err)
	}
	text, err := json.Marshal(s.Action.Text())
	if err != nil {
		return nil, i18n.Errorf("encode step %s: %w", s.ID, err)
	}
	return json.Marshal(stepJSON{s.ID, s.Host, s.Action.Kind(), do, text, s.Action.Risk(), s.Needs, s.Optional, s.Why})
}

// UnmarshalJSON decodes the output of MarshalJSON. An unknown action kind is an error.
func (s *Step) UnmarshalJSON(b []byte) error {
	var w stepJSON
	if err := json.Unmarshal(b, &w); err != nil {
		return i18n.Errorf("decode step: %w", err)
	}
	a, err := action.Decode(w.Kind, w.Do)
	if err != nil {
		return i18n.Errorf("decode step %s: %w", w.ID, err)
	}
	*s = Step{ID: w.ID, Host: w.Host, Action: a, Needs: w.Needs, Optional: w.Spare, Why: w.Why}
	return nil
}
