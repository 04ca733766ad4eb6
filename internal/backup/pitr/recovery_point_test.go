package pitr

import (
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 3, 2, 0, 10, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"": {}, "10m": now.Add(-10 * time.Minute), "00:05": now.Add(-5 * time.Minute), "23:50": now.Add(-20 * time.Minute), "23:50:30": now.Add(-19*time.Minute - 30*time.Second),
		"2026-03-01T12:00:00Z": now.Add(-12*time.Hour - 10*time.Minute), "2026-03-01 12:00": now.Add(-12*time.Hour - 10*time.Minute),
	} {
		if got, err := ParseTime(text, now); err != nil || !got.Equal(want) {
			t.Errorf("%q: %s, %v, want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"noon", "-5m", "25:00"} {
		if got, err := ParseTime(text, now); err == nil {
			t.Errorf("%q: got %s, want an error", text, got)
		}
	}
}

func TestParse(t *testing.T) {
	now := time.Date(2026, 1, 2, 15, 0, 0, 0, time.UTC)
	for text, want := range map[string]RecoveryPoint{
		"newest@end":                           {},
		"b1@42":                                {Backup: "b1", Revision: 42},
		"newest@10m":                           {At: now.Add(-10 * time.Minute)},
		"newest@delete/Namespace/prod":         {Deleted: "/registry/namespaces/prod"},
		"newest@delete/nodes/w1":               {Deleted: "/registry/minions/w1"},
		"newest@delete/ingresses/a/b":          {Deleted: "/registry/ingress/a/b"},
		"newest@delete/deployments.apps/a/b":   {Deleted: "/registry/deployments/a/b"},
		"newest@delete/things.example.com/a/b": {Deleted: "/registry/example.com/things/a/b"},

		"newest@delete/customresourcedefinitions/things.example.com": {Deleted: "/registry/apiextensions.k8s.io/customresourcedefinitions/things.example.com"},
	} {
		if got, err := Parse(text, now); err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "0", "-5", "noon", "delete/namespaces/", "delete/things/a", "delete/nodes/a/b"} {
		if got, err := Parse("newest@"+text, now); err == nil {
			t.Errorf("%q: got %+v, want an error", text, got)
		}
	}
}

// TestParseTimeAcceptsPrintedTimes uses a local zone in which the date differs from UTC's.
func TestParseTimeAcceptsPrintedTimes(t *testing.T) {
	want := time.Date(2026, 3, 1, 20, 30, 0, 0, time.UTC)
	now := want.Add(time.Hour).In(time.FixedZone("CST", 8*60*60))
	for _, text := range []string{
		"2026-03-01 20:30:00 UTC", "2026-03-01 20:30 UTC", "20:30:00 UTC", "20:30 UTC",
		"2026-03-01T20:30:00Z", "2026-03-02T04:30:00+08:00", "20260301T203000Z", "20260301T203000.000Z",
		"2026-03-02 04:30:00", "04:30:00", "2026-03-02 04:30:00 CST",
	} {
		if got, err := ParseTime(text, now); err != nil || !got.Equal(want) {
			t.Errorf("%q: %s, %v, want %s", text, got, err, want)
		}
	}
	for _, text := range []string{" UTC", "10m UTC", "2026-03-01 20:30:00 PST", "2026-03-01"} {
		if got, err := ParseTime(text, now); err == nil {
			t.Errorf("%q: got %s, want an error", text, got)
		}
	}
}
