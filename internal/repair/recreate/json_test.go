package recreate

import (
	"encoding/json"
	"testing"

	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestLargeIntegersSurviveTheTripToAHost(t *testing.T) {
	const id = int64(1234567890123456789)
	body := map[string]any{"id": id}
	var got struct {
		Question
		Tried Tried
	}
	sent := got
	sent.Objects, sent.Tried = []Object{{Ref: worklist.Ref{Name: "r"}, Body: body, Named: true}}, Tried{Ref: worklist.Ref{Name: "r"}, Body: body}
	b, err := json.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(b, &got); err != nil {
		t.Fatal(err)
	}
	if o := got.Objects[0]; o.Body["id"] != id || o.Name != "r" || !o.Named {
		t.Errorf("the object arrived as %+v", o)
	}
	if got.Tried.Body["id"] != id || got.Tried.Name != "r" {
		t.Errorf("the result arrived as %+v", got.Tried)
	}
}

func TestLargeIntegersDifferInTheirLastDigit(t *testing.T) {
	object := func(id int64) map[string]any { return map[string]any{"spec": map[string]any{"id": id}} }
	a, b := object(1234567890123456789), object(1234567890123456788)
	if d := Differences(worklist.Ref{}, a, b); len(d) != 1 || d[0].After != "1234567890123456788" {
		t.Errorf("got %+v, want one difference", d)
	}
	x, errA := Fingerprint(worklist.Ref{}, a)
	y, errB := Fingerprint(worklist.Ref{}, b)
	if x == y || errA != nil || errB != nil {
		t.Errorf("got the fingerprints %s (%v) and %s (%v), want different ones", x, errA, y, errB)
	}
}
