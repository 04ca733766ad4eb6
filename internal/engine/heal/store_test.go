package heal

import (
	"os"
	"testing"
	"time"
)

func TestObservationsExpireAfterDowntime(t *testing.T) {
	store, now := Store(t.TempDir()), time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	day := func(ago int) string { return store.dayFile(now.AddDate(0, 0, -ago)) }
	kept := map[string]bool{day(400): false, day(92): false, day(91): false, day(90): true, store.path("0-notes.jsonl"): true}
	for path := range kept {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.AppendObservation(Observation{At: now}); err != nil {
		t.Fatal(err)
	}
	for path, want := range kept {
		if _, err := os.Stat(path); (err == nil) != want {
			t.Errorf("%s: kept is %t, want %t", path, err == nil, want)
		}
	}
}
