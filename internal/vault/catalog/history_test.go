package catalog

import (
	"encoding/json"
	"testing"
)

func TestStoredHistoryOpensWhole(t *testing.T) {
	const stored = `{"began":"2027-01-08T02:00:00Z","accepted":"2027-01-08T09:00:00Z",` +
		`"left_behind":[{"backup":"20270108T120000Z-f2f793cb","timeline":"000001-6de398ad81a10c4c-7j3bc2","revision":567,"until":"2027-01-08T12:34:56Z"}],` +
		`"uncompared":true,"entry":{"index":582,"sum":"9f86d081"},"after":"2027-01-08T12:00:01Z"}`
	var h History
	if err := json.Unmarshal([]byte(stored), &h); err != nil {
		t.Fatal(err)
	}
	if again, err := json.Marshal(h); err != nil || string(again) != stored {
		t.Errorf("got %s (%v), want %s", again, err, stored)
	}
}
