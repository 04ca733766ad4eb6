// Package cron parses five-field cron expressions and computes when they are due. It never reads the
// clock; callers pass the time in.
package cron

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"

	robfig "github.com/robfig/cron/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Schedule is a parsed cron expression. It has a resolution of one minute and uses UTC. The zero value is never due.
type Schedule struct{ spec *robfig.SpecSchedule }

// starBit marks a field of a SpecSchedule as unrestricted (spec.go in robfig/cron).
const starBit = 1 << 63

var (
	aliases        = map[string]string{"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *"}
	weekdayNumbers = strings.NewReplacer("sun", "0", "mon", "1", "tue", "2", "wed", "3", "thu", "4", "fri", "5", "sat", "6")
	number         = regexp.MustCompile(`\d+`)
)

// Parse parses "MINUTE HOUR DAY MONTH WEEKDAY" as in crontab(5): numbers, *, lists, ranges, steps,
// month and weekday names, and @hourly, @daily, @weekly and @monthly. If neither day nor weekday
// starts with *, a time matches if either does.
func Parse(text string) (Schedule, error) {
	fields := strings.Fields(cmp.Or(aliases[text], text))
	if len(fields) != 5 {
		return Schedule{}, i18n.Errorf("invalid schedule %q: got %d {field|fields}, want five (minute hour day month weekday)", text, len(fields))
	}
	spec, err := parseFields(fields)
	if err != nil {
		return Schedule{}, i18n.Errorf("invalid schedule %q: %w", text, err)
	}
	s := Schedule{spec}
	if s.Next(time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)).IsZero() {
		return Schedule{}, i18n.Errorf("invalid schedule %q: it matches no date", text)
	}
	return s, nil
}

// parseFields corrects the library where it differs from crontab(5): it takes */90 minutes for every hour, lacks
// the weekday 7, and counts */2 as a restriction of the day.
func parseFields(fields []string) (*robfig.SpecSchedule, error) {
	for i, top := range []int{59, 23, 31, 12, 7} {
		for _, digits := range number.FindAllString(fields[i], -1) {
			if n, _ := strconv.Atoi(digits); n > top { // an overflow gives the largest int
				return nil, i18n.Errorf("%s is out of range (at most %d)", digits, top)
			}
		}
	}
	// The weekday is parsed in the place of the seconds, whose range includes 7.
	weekday := weekdayNumbers.Replace(strings.ToLower(fields[4]))
	parsed, err := robfig.NewParser(robfig.Second | robfig.Minute | robfig.Hour | robfig.Dom | robfig.Month).Parse(weekday + " " + strings.Join(fields[:4], " "))
	if err != nil {
		return nil, err
	}
	spec := parsed.(*robfig.SpecSchedule) // only a descriptor gives another type
	spec.Second, spec.Dow = 1, spec.Second&0x7f|spec.Second>>7&1
	spec.Dom &^= starBit
	if strings.ContainsAny(fields[2][:1]+fields[4][:1], "*?") {
		spec.Dom |= starBit
	}
	return spec, nil
}

// Next returns the first scheduled minute after t. It returns the zero time if there is none within
// ten years, which covers the longest gap between two leap days.
func (s Schedule) Next(t time.Time) time.Time {
	if s.spec == nil {
		return time.Time{}
	}
	if next := s.spec.Next(t.UTC()); !next.IsZero() {
		return next
	}
	return s.spec.Next(t.UTC().AddDate(5, 0, 0)) // the library gives up after five years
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
