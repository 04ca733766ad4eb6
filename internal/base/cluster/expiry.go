package cluster

import "time"

const day = 24 * time.Hour

// RenewWithin is how long before its expiry a certificate is renewed, and raises an alert.
const RenewWithin = 30 * day

// Urgency says how soon a certificate must be replaced. A greater value is more urgent.
type Urgency int

// The urgencies.
const (
	NotDue Urgency = iota
	// Due means that the certificate is within its NoticePeriod.
	Due
	// Overdue means that it is in the last quarter of that period.
	Overdue
	// Imminent means that it expires within a week, or has expired.
	Imminent
)

// NoticePeriod returns how long before its expiry a certificate is due. Replacing a CA takes planning.
func NoticePeriod(c Certificate) time.Duration {
	if c.Use == "ca" {
		return 365 * day
	}
	return RenewWithin
}

// UrgencyAt grades a certificate's expiry at a given time.
func UrgencyAt(c Certificate, at time.Time) Urgency {
	switch left := c.NotAfter.Sub(at); {
	case left < 7*day:
		return Imminent
	case left < NoticePeriod(c)/4:
		return Overdue
	case left < NoticePeriod(c):
		return Due
	}
	return NotDue
}
