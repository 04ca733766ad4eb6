package ups

import "time"

// Want is the state that the cluster should move to.
type Want int

// The possible decisions.
const (
	// Wait means that the power state is not stable yet.
	Wait Want = iota
	// Run means that mains power is stable.
	Run
	// Prepare means that mains power is out, but the battery has enough runtime left.
	Prepare
	// Stop means that the battery is running out.
	Stop
)

// Mains tracks the readings of a UPS.
type Mains struct {
	// Flicker is how long a change of power source must last before it is acted on.
	Flicker           time.Duration
	last              Reading
	readAt, changedAt time.Time // the time of the last reading, and of the last change of power source
}

// Record records a reading.
func (m *Mains) Record(r Reading, now time.Time) {
	if m.readAt.IsZero() || r.OnBattery != m.last.OnBattery {
		m.changedAt = now
	}
	m.last, m.readAt = r, now
}

// Want decides what to do, given the time that a shutdown needs. If the UPS stops responding while on
// battery, its last runtime is counted down. A UPS that reports no runtime is given one minute.
func (m *Mains) Want(now time.Time, need time.Duration) Want {
	r := m.last
	switch {
	case r.OnBattery && r.Low:
		return Stop
	case !r.OnBattery && !r.Low && m.readAt.Sub(m.changedAt) >= m.Flicker:
		return Run
	case !r.OnBattery, now.Sub(m.changedAt) < m.Flicker:
		return Wait
	case r.Runtime < 0 && now.Sub(m.changedAt) < time.Minute, r.Runtime-now.Sub(m.readAt) > need:
		return Prepare
	}
	return Stop
}
