// Package humantime parses times and durations as people type them and as Salvor prints them. It
// does not read the clock, and it rejects ambiguous forms such as 01/02/2026.
package humantime

import (
	"regexp"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Parse parses a duration before now (2h, "10 minutes ago"), "now", or a day, a time of day or
// both. A day is a date, "today" or "yesterday", and alone means its start. A time of day alone
// is its latest occurrence. The zone is now's, unless the text ends in UTC, an offset or the local
// abbreviation. The result is the zero time only with an error.
func Parse(text string, now time.Time) (time.Time, error) {
	clean := strings.Join(strings.Fields(text), " ")
	if strings.EqualFold(clean, "now") {
		return now, nil
	}
	if d, err := ParseDuration(regexp.MustCompile(`(?i)( ago|前)$`).ReplaceAllString(clean, "")); err == nil && d > 0 {
		return now.Add(-d), nil
	}
	if t, ok := parseWithZone(strings.ToUpper(clean), now); ok && !t.IsZero() {
		return t, nil
	}
	return time.Time{}, i18n.Errorf("invalid time %q: use a form such as `15:04`, `yesterday 15:04`, `2026-01-02 15:04 UTC`, `2h` or `10 minutes ago`", text)
}

// IsAbsolute reports whether text is a time that means the same whenever and wherever it is parsed.
func IsAbsolute(text string) bool {
	here, errHere := Parse(text, time.Unix(1e9, 0).UTC())
	there, errThere := Parse(text, time.Unix(2e9, 0).In(time.FixedZone("", 3600)))
	return errHere == nil && errThere == nil && here.Equal(there)
}

// parseWithZone parses upper-case text that may end in a zone.
func parseWithZone(text string, now time.Time) (time.Time, bool) {
	if t, ok := parseLocal(text, now); ok {
		return t, true
	}
	if rest, zone, ok := cutZone(text); ok {
		if t, ok := parseLocal(rest, now.In(zone)); ok {
			return t, true
		}
	}
	// Only the local abbreviation is accepted: CST, for example, is used in both China and the US.
	if i := strings.LastIndex(text, " "); i > 0 {
		t, ok := parseLocal(text[:i], now)
		return t, ok && strings.EqualFold(t.Format("MST"), text[i+1:])
	}
	return time.Time{}, false
}

// cutZone removes a final Z, UTC, GMT or offset. A negative offset must be set apart or follow a
// timestamp, because "2026-01-02 10:00-11:00" is a range and 2026-01-02-10 is a date with an hour.
// Only an offset with minutes may be followed by an abbreviation, because "-5 min" is not a zone.
func cutZone(text string) (rest string, zone *time.Location, ok bool) {
	if m := regexp.MustCompile(`^(.+?)( ?(?:UTC|GMT)?)([+-])(\d\d?)(?::?([0-5]\d)(?: [A-Z]{2,4}T| UTC)?)?$`).FindStringSubmatch(text); m != nil {
		rest, separator, sign := m[1], m[2], m[3]
		isTimestamp := regexp.MustCompile(`-\d+(T| \d+:\d+:)`).MatchString(rest)
		if sign == "+" || separator != "" || isTimestamp {
			offset, err := time.ParseDuration(sign + m[4] + "h0" + m[5] + "m")
			return rest, time.FixedZone("", int(offset.Seconds())), err == nil && offset.Abs() <= 14*time.Hour
		}
	}
	for _, name := range []string{"Z", "UTC", "GMT"} {
		if rest, ok := strings.CutSuffix(text, name); ok {
			return strings.TrimSpace(rest), time.UTC, true
		}
	}
	return "", nil, false
}

// parseLocal parses a timestamp, or a day and a time of day in now's location.
func parseLocal(text string, now time.Time) (time.Time, bool) {
	for _, layout := range []string{time.RFC3339, "20060102T150405Z0700"} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t, true
		}
	}
	if t, err := time.Parse("20060102-150405", text); err == nil { // case names are in UTC
		return t, true
	}
	today := now.Format(time.DateOnly)
	if t, ok := parseDate(today+" "+text, now.Location()); ok {
		if t = t.Truncate(time.Second); t.After(now) {
			t = t.AddDate(0, 0, -1)
		}
		return t, true
	}
	year, month, day := now.Date()
	yesterday := time.Date(year, month, day-1, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
	return parseDate(strings.NewReplacer("TODAY", today, "YESTERDAY", yesterday, " AT ", " ", "/", "-").Replace(text), now.Location())
}

// parseDate parses a date with an optional time of day.
func parseDate(text string, in *time.Location) (time.Time, bool) {
	for _, clock := range []string{"", " 15:04:05", " 15:04", "T15:04:05", "T15:04", " 3:04PM", " 3:04 PM", " 3PM", " 3 PM"} {
		if t, err := time.ParseInLocation("2006-1-2"+clock, text, in); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
