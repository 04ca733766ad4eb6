// Package cron parses five-field cron expressions and computes when they are due. It never reads the
// clock; callers pass the time in.
package cron

import (
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Schedule is a parsed cron expression. It has a resolution of one minute and uses UTC.
type Schedule struct {
	minute, hour, day, month, weekday uint64 // one bit per value
	anyDay, anyWeekday                bool
}

// Parse parses "MINUTE HOUR DAY MONTH WEEKDAY" as in crontab(5): numbers, *, lists, ranges, steps,
// month and weekday names, and @hourly, @daily, @weekly and @monthly. If both day and weekday are
// restricted, a time matches if either does.
func Parse(text string) (Schedule, error) {
	var s Schedule
	switch text {
	case "@hourly":
		text = "0 * * * *"
	case "@daily", "@midnight":
		text = "0 0 * * *"
	case "@weekly":
		text = "0 0 * * 0"
	case "@monthly":
		text = "0 0 1 * *"
	}
	fields := strings.Fields(text)
	if len(fields) != 5 {
		return s, i18n.Errorf("invalid schedule %q: got %d {field|fields}, want five (minute hour day month weekday)", text, len(fields))
	}
	for i, f := range []struct {
		name     string
		low, top int
		names    string
		into     *uint64
	}{
		{"minute", 0, 59, "", &s.minute}, {"hour", 0, 23, "", &s.hour}, {"day", 1, 31, "", &s.day},
		{"month", 1, 12, "jan feb mar apr may jun jul aug sep oct nov dec", &s.month},
		{"weekday", 0, 7, "sun mon tue wed thu fri sat", &s.weekday},
	} {
		bits, err := parseField(fields[i], f.low, f.top, strings.Fields(f.names))
		if err != nil {
			return s, i18n.Errorf("invalid schedule %q: %s: %w", text, f.name, err)
		}
		*f.into = bits
	}
	s.weekday |= s.weekday >> 7 & 1 // 7 is Sunday too
	s.anyDay, s.anyWeekday = strings.HasPrefix(fields[2], "*"), strings.HasPrefix(fields[4], "*")
	if s.Next(time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)).IsZero() {
		return s, i18n.Errorf("invalid schedule %q: it matches no date", text)
	}
	return s, nil
}

// parseField returns a bit for each value that a field selects, from low to top. names[0] stands for low.
func parseField(text string, low, top int, names []string) (uint64, error) {
	var bits uint64
	for _, part := range strings.Split(text, ",") {
		span, stepText, stepped := strings.Cut(part, "/")
		step := 1
		if stepped {
			var err error
			if step, err = strconv.Atoi(stepText); err != nil || step < 1 || step > top {
				return 0, i18n.Errorf("invalid step %q", stepText)
			}
		}
		from, to := low, top
		if span != "*" {
			first, last, isRange := strings.Cut(span, "-")
			var err error
			if from, err = parseValue(first, low, top, names); err != nil {
				return 0, err
			}
			switch {
			case isRange:
				if to, err = parseValue(last, low, top, names); err != nil {
					return 0, err
				}
			case !stepped:
				to = from
			}
		}
		if from > to {
			return 0, i18n.Errorf("the range %q starts after it ends", span)
		}
		for v := from; v <= to; v += step {
			bits |= 1 << v
		}
	}
	return bits, nil
}

// parseValue parses one number or name of a field.
func parseValue(text string, low, top int, names []string) (int, error) {
	for i, n := range names {
		if strings.EqualFold(text, n) {
			return low + i, nil
		}
	}
	v, err := strconv.Atoi(text)
	if err != nil {
		return 0, i18n.Errorf("%q is not a number", text)
	}
	if v < low || v > top {
		return 0, i18n.Errorf("%d is out of range (%d to %d)", v, low, top)
	}
	return v, nil
}

// Next returns the first scheduled minute after t. It returns the zero time if there is none within
// nine years, which covers the longest gap between two leap days.
func (s Schedule) Next(t time.Time) time.Time {
	t = t.UTC().Truncate(time.Minute).Add(time.Minute)
	for end := t.AddDate(9, 0, 0); t.Before(end); {
		switch {
		case s.month>>t.Month()&1 == 0:
			t = time.Date(t.Year(), t.Month()+1, 1, 0, 0, 0, 0, time.UTC)
		case !s.matchesDay(t):
			t = time.Date(t.Year(), t.Month(), t.Day()+1, 0, 0, 0, 0, time.UTC)
		case s.hour>>t.Hour()&1 == 0:
			t = t.Truncate(time.Hour).Add(time.Hour)
		case s.minute>>t.Minute()&1 == 0:
			t = t.Add(time.Minute)
		default:
			return t
		}
	}
	return time.Time{}
}

// matchesDay applies cron's rule: if both day and weekday are restricted, either may match.
func (s Schedule) matchesDay(t time.Time) bool {
	day, weekday := s.day>>t.Day()&1 == 1, s.weekday>>t.Weekday()&1 == 1
	if s.anyDay || s.anyWeekday {
		return day && weekday
	}
	return day || weekday
}

// Last returns the last scheduled minute at or before t, or the zero time if there was none in the
// past year.
func (s Schedule) Last(t time.Time) time.Time {
	// Search ever longer periods, so that a frequent schedule needs few steps.
	for _, back := range []time.Duration{time.Hour, 25 * time.Hour, 8 * 24 * time.Hour, 32 * 24 * time.Hour, 367 * 24 * time.Hour} {
		var last time.Time
		for at := s.Next(t.Add(-back)); !at.IsZero() && !at.After(t); at = s.Next(at) {
			last = at
		}
		if !last.IsZero() {
			return last
		}
	}
	return time.Time{}
}
