package humantime

import (
	"testing"
	"time"
	_ "time/tzdata"
)

// now is shortly after midnight, in a zone whose date differs from UTC's.
var now = time.Date(2026, 3, 2, 0, 10, 0, 0, time.FixedZone("CST", 8*60*60))

var times = []struct {
	want     string
	absolute bool
	texts    []string
}{
	{"2026-03-01T16:10:00Z", false, []string{"now", "00:10"}},
	{"2026-03-01T16:00:00Z", false, []string{"10m", "10m ago", " 10  Minutes AGO ", "10m 前", "today", "2026-03-02", "00:00", "16:00 UTC", "16:00:00 UTC", "16:00z"}},
	{"2026-02-28T16:10:00Z", false, []string{"1d", "a day ago", "23h 60min"}},
	{"2026-03-01T15:50:30Z", false, []string{"23:50:30"}},
	{"2026-03-01T06:00:00Z", false, []string{"14:00", "yesterday 14:00", "Yesterday at 2pm", "2:00 PM", "today 06:00 UTC", "01:00 -05:00",
		"2026-03-01 14:00", "2026/3/1 14:00", "2026-03-01T14:00:00", "2026-03-01 14:00:00 CST"}},
	{"2026-03-01T06:00:00Z", true, []string{"2026-03-01 06:00:00 UTC", "2026-03-01 06:00 UTC", "2026-03-01T06:00:00Z", "2026-03-01T06:00Z",
		"2026-03-01T14:00:00+08:00", "2026-03-01 14:00:00 +08:00", "2026-03-01 14:00 UTC+8", "2026-03-01 11:30+0530", "2026-03-01T02:30-03:30",
		"2026-03-01 01:00:00-05:00", "2026-03-01 06:00:00 +0000 UTC",
		"2026-03-01 00:00:00 -0600 CST", "20260301T060000Z", "20260301T060000.000Z", "20260301-060000", "20260301-060000.000"}},
	{"2026-03-01T06:00:00.25Z", true, []string{"2026-03-01T06:00:00.25Z"}},
	{"2026-03-01T00:00:00Z", true, []string{"2026-03-01 UTC"}},
}

func TestParse(t *testing.T) {
	for _, c := range times {
		for _, text := range c.texts {
			got, err := Parse(text, now)
			if err != nil || got.UTC().Format(time.RFC3339Nano) != c.want || IsAbsolute(text) != c.absolute {
				t.Errorf("%q: got %s, %v, absolute %t; want %s, absolute %t", text, got.UTC(), err, IsAbsolute(text), c.want, c.absolute)
			}
		}
	}
	for _, text := range []string{"", " ", "noon", "-5m", "0s", "14", "25:00", " UTC", "10m UTC", "ago", "2026-03-01 20:30:00 PST",
		"2026-03-01 10:00-11:00", "14:30 -5 min", "2026-03-01 14:30 +10 sec", "14:30 -120 sec",
		"01/02/2026", "2026-02-30", "10:00-11:00", "2026-03-01-10", "14:00 +25", "yesterday 14", "0001-01-01T00:00:00Z"} {
		if got, err := Parse(text, now); err == nil {
			t.Errorf("%q: got %s, want an error", text, got)
		}
	}
}

func TestParseAcrossDaylightSavingTime(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{"yesterday 12:00": "11:00:00", "2026-03-28 12:00 CET": "11:00:00", "1d": "10:00:00"} {
		got, err := Parse(text, time.Date(2026, 3, 29, 12, 0, 0, 0, berlin))
		if err != nil || got.UTC().Format(time.DateTime) != "2026-03-28 "+want {
			t.Errorf("%q: got %s, %v, want 2026-03-28 %s UTC", text, got.UTC(), err, want)
		}
	}
}

func TestParseDuration(t *testing.T) {
	for text, hours := range map[string]float64{"0": 0, "0d": 0, "12h": 12, "1h30m": 1.5, "30d": 720, "30 d": 720, "1.5d": 36, "1d12h": 36,
		"2 Weeks": 336, "1y": 8760, "an hour": 1, "1 day, 2 hours and 30 minutes": 26.5, "65535d": 65535 * 24} {
		if got, err := ParseDuration(text); err != nil || got.Hours() != hours {
			t.Errorf("%q: got %s, %v, want %v hours", text, got, err, hours)
		}
	}
	for _, text := range []string{"", "30", "d", "-3d", "-2h", "1M", "1 month", "1h30", "1,5h", "300y", "200y 200y", "2h ago"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q: got %s, want an error", text, got)
		}
	}
}

// FuzzParse checks that whatever is accepted keeps its meaning when it is printed and parsed again.
func FuzzParse(f *testing.F) {
	for _, c := range times {
		for _, text := range c.texts {
			f.Add(text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		if d, err := ParseDuration(text); err == nil {
			if again, err := ParseDuration(d.String()); err != nil || again != d {
				t.Errorf("%q: got %s, then %s, %v", text, d, again, err)
			}
		}
		got, err := Parse(text, now)
		if got.IsZero() != (err != nil) {
			t.Fatalf("%q: got %s and %v, want a time or an error", text, got, err)
		}
		if printed, formatErr := got.MarshalText(); err == nil && formatErr == nil {
			if again, err := Parse(string(printed), time.Time{}); err != nil || !again.Equal(got) {
				t.Errorf("%q: got %s, then %s, %v", text, got, again, err)
			}
		}
	})
}
