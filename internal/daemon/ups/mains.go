package ups

import "time"

// Want is what the cluster should do.
type Want int

// The wants.
const (
	// Wait: nothing is sure yet.
	Wait Want = iota
	// Run: mains are steady.
	Run
	// Prepare: they are away, and the battery lasts.
	Prepare
	// Stop: it does not.
	Stop
)

// Mains follows the readings of a UPS.
type Mains struct {
	// Flicker is how long a change has to last.
	Flicker   time.Duration
	last      Reading
	at, since time.Time
}

// Note takes a reading.
func (m *Mains) Note(r Reading, now time.Time) {
	if m.at.IsZero() || r.OnBattery != m.last.OnBattery {
		m.since = now
	}
	m.last, m.at = r, now
}

// Want decides, given the time that a stop needs. A UPS that falls silent on battery is
// counted down; one that names no runtime is given a minute.
func (m *Mains) Want(now time.Time, need time.Duration) Want {
	r := m.last
	switch {
	case r.OnBattery && r.Low:
		return Stop
	case !r.OnBattery && !r.Low && m.at.Sub(m.since) >= m.Flicker:
		return Run
	case !r.OnBattery, now.Sub(m.since) < m.Flicker:
		return Wait
	case r.Runtime < 0 && now.Sub(m.since) < time.Minute, r.Runtime-now.Sub(m.at) > need:
		return Prepare
	}
	return Stop
}
