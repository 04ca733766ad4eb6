package humantime

import (
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ParseDuration parses a duration that is not negative, such as 90s, 1d12h, "an hour" or
// "2 hours and 5 minutes". A day has 24 hours, and a year has 365 days.
func ParseDuration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil && d >= 0 {
		return d, nil
	}
	invalid := i18n.Errorf("invalid duration %q: use a value such as 30d or 12h", text)
	term := regexp.MustCompile(`(?i)^\s*([\d.]+|an?\s)\s*(\pL+)(?:,|\s+and\b)?\s*`)
	var total time.Duration
	for {
		m := term.FindStringSubmatch(text)
		if m == nil {
			return 0, invalid
		}
		number := m[1]
		if strings.ContainsAny(number, "aA") {
			number = "1"
		}
		unit, factor := goUnit(m[2])
		d, err := time.ParseDuration(number + unit)
		if err != nil || d > (math.MaxInt64-total)/factor {
			return 0, invalid
		}
		total += d * factor
		if text = text[len(m[0]):]; text == "" {
			return total, nil
		}
	}
}

// goUnit expresses a unit as a multiple of one that time.ParseDuration knows. It returns any other
// word unchanged. That includes "M", which could mean minutes or months.
func goUnit(word string) (unit string, factor time.Duration) {
	switch strings.ToLower(word) {
	case "s", "sec", "secs", "second", "seconds":
		return "s", 1
	case "min", "mins", "minute", "minutes":
		return "m", 1
	case "h", "hr", "hrs", "hour", "hours":
		return "h", 1
	case "d", "day", "days":
		return "h", 24
	case "w", "week", "weeks":
		return "h", 7 * 24
	case "y", "year", "years":
		return "h", 365 * 24
	}
	return word, 1
}
