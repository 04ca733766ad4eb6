package ups

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/nut"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationRead(t *testing.T) {
	u := nut.Start(t, "127.0.0.1")
	for status, want := range map[string]Reading{"OL CHRG": {false, false, time.Minute}, "OB DISCHRG": {true, false, time.Hour}, "OB LB": {true, true, 0}, "OB CAL": {false, false, time.Second}} {
		u.Set(status, int(want.Runtime.Seconds()))
		for last := range wait.Attempts() {
			if got, err := Read(t.Context(), u.Name); got == want && err == nil {
				break
			} else if last {
				t.Fatalf("%s: got %+v, %v; want %+v", status, got, err, want)
			}
		}
	}
	if _, err := Read(t.Context(), "other"+u.Name); err == nil || !strings.Contains(err.Error(), "UNKNOWN-UPS") {
		t.Errorf("unknown UPS: got %v, want UNKNOWN-UPS", err)
	}
}

// There is a reading every 20 s. A power change must last 30 s, and a shutdown needs 70 s.
func TestWant(t *testing.T) {
	readings := map[rune]Reading{'m': {}, 'e': {Low: true}, 'B': {true, false, 2 * time.Minute}, 'b': {true, false, time.Minute}, 'l': {true, true, time.Hour}, 'u': {true, false, -1}}
	for story, want := range map[string]string{
		"mmmbbmbbmmm": "..R.......R", // flickers
		"BBBbmmm":     "..PS..R",
		"leeem":       "S...R", // no start on an empty battery
		"BBB???":      "..PPPS",
		"uuuu":        "..PS",
		"???m???":     ".......",
	} {
		m, now, got := Mains{Flicker: 30 * time.Second}, time.Now(), ""
		for _, c := range story {
			if now = now.Add(20 * time.Second); c != '?' {
				m.Record(readings[c], now)
			}
			got += string(".RPS"[m.Want(now, 70*time.Second)])
		}
		if got != want {
			t.Errorf("%s: %s, want %s", story, got, want)
		}
	}
}
