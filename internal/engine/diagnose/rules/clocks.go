package rules

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for clocks.
const (
	ClockSkew     Code = "clock-skew"
	HardwareClock Code = "hardware-clock-wrong"
	ClockUnsynced Code = "clock-not-synchronized"
)

// clockRules detects wrong clocks, which affect every check that depends on time.
func clockRules() []rule {
	return []rule{
		{
			code: ClockSkew, severity: Warning, needs: []Need{NeedHost},
			find: findSkew, params: []string{"off"},
			title:      "Clock is wrong",
			finding:    "The clock of {subject} differs from this host's by {off}. That alone can make valid certificates appear expired or not yet valid, so set the clock first.",
			repair:     "Set the clock of that host from a source that you trust (`chronyc makestep`, `timedatectl`). Check the certificates only after that.",
			wrong:      "Renewing certificates while the clock is wrong: the new ones get the wrong validity period and fail once the clock is right. Note that TLS reports \"expired\" for a certificate that is not yet valid, too.",
			messages:   []string{"prober found high clock drift", "the clock difference against peer … is too high", "certificate has expired or is not yet valid: current time … is before …"},
			references: []string{"kubernetes-sigs/cluster-api#4304"},
		},
		{
			code: HardwareClock, severity: Warning, needs: []Need{NeedClock},
			find: findHardwareClock, params: []string{"off"},
			transient: true,
			title:     "Hardware clock is wrong",
			finding:   "The hardware clock of {subject} differs from its system clock by {off}. After the next power cut the host boots with that time, and valid certificates look invalid.",
			repair:    "Once the system clock is right, write it to the hardware clock: `hwclock --systohc`.",
			wrong:     "Ignoring it because everything works now: after the next power cut it appears as expired certificates on all hosts.",
		},
		{
			code: ClockUnsynced, severity: Info, needs: []Need{NeedClock},
			find:      findUnsyncedClocks,
			transient: true,
			title:     "Clock not synchronized",
			finding:   "{subject}: the kernel reports that the clock is not synchronized. It may drift far enough to break certificates and leader elections.",
			repair:    "Start a time service (chrony, systemd-timesyncd) and check that it reaches its servers.",
			wrong:     "Setting the clock of one host by hand: then the hosts disagree with one another.",
		},
	}
}

// maxSkew is the largest tolerated clock difference. etcd warns at 1 s, and certificate validity has
// a resolution of one second.
const maxSkew = 5 * time.Second

// observationTime is the assumed maximum time between the coordinator's and a host's clock reading,
// if the request and response times were not recorded.
const observationTime = 30 * time.Second

// clockOffset returns the minimum difference between a host's clock and the coordinator's, given
// that the host read its clock between the request and the response.
func clockOffset(v view.Cluster, h cluster.HostFacts) (time.Duration, bool) {
	if !h.Reached.OK || h.Reached.Value.Clock.IsZero() {
		return 0, false
	}
	from, to := h.Asked, h.Answered
	if from.IsZero() || to.IsZero() {
		from, to = v.Facts.At.Add(-observationTime), v.Facts.At.Add(observationTime)
	}
	c := h.Reached.Value.Clock
	switch {
	case c.After(to):
		return c.Sub(to), true
	case c.Before(from):
		return c.Sub(from), true
	}
	return 0, true
}

// findSkew finds hosts whose clock differs from the coordinator's. If all hosts agree with each other,
// it reports the coordinator instead.
func findSkew(v view.Cluster) []occurrence {
	type skewedHost struct {
		cluster.HostFacts
		offset time.Duration
	}
	var skewed []skewedHost
	total := 0
	for _, h := range v.Facts.Hosts {
		offset, ok := clockOffset(v, h)
		if !ok {
			continue
		}
		total++
		if offset.Abs() > maxSkew {
			skewed = append(skewed, skewedHost{h, offset})
		}
	}
	hostsAgree := len(skewed) > 1 && len(skewed) == total
	for _, h := range skewed {
		hostsAgree = hostsAgree && (h.offset-skewed[0].offset).Abs() <= maxSkew
	}
	if hostsAgree {
		offset := (-skewed[0].offset).Round(time.Second)
		return []occurrence{occurrenceOf("coordinator", []any{offset},
			i18n.Textf("all %d {host|hosts} agree with each other, and the local clock differs from theirs by %s", total, offset))}
	}
	var out []occurrence
	for _, h := range skewed {
		out = append(out, occurrenceOf(h.Name, []any{h.offset.Round(time.Second)},
			i18n.Textf("clock %s, coordinator %s", formatTime(h.Reached.Value.Clock), formatTime(v.Facts.At))))
	}
	return out
}

// findHardwareClock finds hardware clocks that are far from the system clock. The host boots with
// that time after the next power cut.
func findHardwareClock(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		c := h.Node.Clock
		if !c.OK || !c.Value.RTC.OK || c.Value.System.IsZero() {
			continue
		}
		// A hardware clock that runs in local time differs by the time zone offset, which is not a
		// fault.
		if d := c.Value.RTC.Value.Sub(c.Value.System).Round(time.Minute); d.Abs() > 15*time.Hour {
			out = append(out, occurrenceOf(h.Name, []any{d}, i18n.Textf("hardware clock %s, system clock %s", formatTime(c.Value.RTC.Value), formatTime(c.Value.System))))
		}
	}
	return out
}

func findUnsyncedClocks(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		if c := h.Node.Clock; c.OK && c.Value.Synchronized.OK && !c.Value.Synchronized.Value {
			out = append(out, occurrenceOf(h.Name, nil, i18n.Textf("the kernel reports that the clock is not synchronized (adjtimex: STA_UNSYNC)")))
		}
	}
	return out
}
