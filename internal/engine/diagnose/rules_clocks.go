package diagnose

import (
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of clocks.
const (
	ClockSkew     Code = "clock-skew"
	HardwareClock Code = "hardware-clock-wrong"
	ClockUnsynced Code = "clock-not-synchronized"
)

// clockRules are clocks: all that is judged by time rests on them.
func clockRules() []rule {
	return []rule{
		{
			code: ClockSkew, severity: Warning, needs: []Need{NeedHost},
			find: findSkew, gives: []string{"off"},
			title: text{"Clock is wrong", "时钟不准"},
			finding: text{
				"The clock of {subject} is off by {off} from this machine's. That alone makes valid certificates look expired or not yet valid: set the clock first.",
				"{subject} 的时钟与本机相差 {off}。仅此一点就会让有效的证书显示为过期或尚未生效：先校时。",
			},
			repair: text{
				"Set the clock of that host from a source that you trust (`chronyc makestep`, `timedatectl`). Look at certificates only after that.",
				"用可信的时间源校准该主机的时钟（`chronyc makestep`、`timedatectl`），然后再看证书。",
			},
			wrong: text{
				"Renewing certificates while the clock is wrong: the new ones carry the wrong validity and fail once the clock is right. TLS says \"expired\" for a certificate that is not yet valid, too.",
				"时钟不准时续签证书：新证书的有效期也是错的，时钟修正后照样失效。另外，证书尚未生效时，TLS 报的也是 expired。",
			},
			messages:   []string{"prober found high clock drift", "the clock difference against peer … is too high", "certificate has expired or is not yet valid: current time … is before …"},
			references: []string{"kubernetes-sigs/cluster-api#4304"},
		},
		{
			code: HardwareClock, severity: Warning, needs: []Need{NeedClock},
			find: findHardwareClock, gives: []string{"off"},
			passing: true,
			title:   text{"Hardware clock is wrong", "硬件时钟不准"},
			finding: text{
				"The hardware clock of {subject} is off by {off} from its system clock. After the next power cut the machine starts with that time, and valid certificates look invalid.",
				"{subject} 的硬件时钟与系统时钟相差 {off}。下次断电后机器会以这个时间启动，有效的证书会显示为无效。",
			},
			repair: text{
				"Once the system clock is right, write it to the hardware clock: `hwclock --systohc`.",
				"确认系统时钟正确后，写入硬件时钟：`hwclock --systohc`。",
			},
			wrong: text{
				"Leaving it because everything works now: after the next power cut it shows as expired certificates on all hosts.",
				"因为现在一切正常就不处理：下次断电后，表现出来的会是所有主机证书“过期”。",
			},
		},
		{
			code: ClockUnsynced, severity: Info, needs: []Need{NeedClock},
			find:    findUnsynced,
			passing: true,
			title:   text{"Clock not synchronized", "时钟未同步"},
			finding: text{
				"{subject}: the kernel reports that the clock is not synchronized. It may drift until certificates and elections suffer.",
				"{subject}：内核报告时钟未同步。时钟可能逐渐漂移，最终影响证书和选举。",
			},
			repair: text{
				"Start a time service (chrony, systemd-timesyncd) and check that it reaches its servers.",
				"启动时间同步服务（chrony、systemd-timesyncd），并确认它能连上时间服务器。",
			},
			wrong: text{
				"Setting the clock of one host by hand: then the hosts disagree with one another.",
				"只手工改一台主机的时间：各主机之间反而不一致。",
			},
		},
	}
}

// maxSkew is the clock difference that does harm: etcd warns at 1 s, and
// certificates are judged by the second.
const maxSkew = 5 * time.Second

// observationTime bounds what can pass between the coordinator's clock reading
// and a host's, where nobody has noted it.
const observationTime = 30 * time.Second

// offset is how far a host's clock is off the coordinator's at least: its
// reading lies between question and answer.
func (v view) offset(h cluster.HostFacts) (time.Duration, bool) {
	if !h.Reached.OK || h.Reached.Value.Clock.IsZero() {
		return 0, false
	}
	from, to := h.Asked, h.Answered
	if from.IsZero() || to.IsZero() {
		from, to = v.facts.At.Add(-observationTime), v.facts.At.Add(observationTime)
	}
	switch c := h.Reached.Value.Clock; {
	case c.After(to):
		return c.Sub(to), true
	case c.Before(from):
		return c.Sub(from), true
	}
	return 0, true
}

// findSkew compares all clocks. Where the hosts agree with one another and not
// with the coordinator, the coordinator's is the wrong one.
func findSkew(v view) []sighting {
	type one struct {
		name string
		off  time.Duration
	}
	var off []one
	total := 0
	for _, h := range v.facts.Hosts {
		d, ok := v.offset(h)
		if !ok {
			continue
		}
		total++
		if d.Abs() > maxSkew {
			off = append(off, one{h.Name, d})
		}
	}
	agree := len(off) > 1 && len(off) == total
	for _, o := range off {
		agree = agree && (o.off-off[0].off).Abs() <= maxSkew
	}
	if agree {
		return []sighting{{"coordinator", []any{(-off[0].off).Round(time.Second)},
			[]string{fmt.Sprintf("all %d hosts agree with one another, and this machine's clock is %s off theirs", total, (-off[0].off).Round(time.Second))}}}
	}
	var out []sighting
	for _, o := range off {
		h, _ := v.facts.Host(o.name)
		out = append(out, sighting{o.name, []any{o.off.Round(time.Second)},
			[]string{fmt.Sprintf("clock %s, coordinator %s", stamp(h.Reached.Value.Clock), stamp(v.facts.At))}})
	}
	return out
}

// findHardwareClock finds hardware clocks far from the system's: after the
// next power cut the machine wakes in that time.
func findHardwareClock(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		c := h.Node.Clock
		if !c.OK || !c.Value.RTC.OK || c.Value.System.IsZero() {
			continue
		}
		// A hardware clock in local time is off by less than a day, and whole
		// quarters of an hour: no fault.
		if d := c.Value.RTC.Value.Sub(c.Value.System).Round(time.Minute); d.Abs() > 15*time.Hour {
			out = append(out, sighting{h.Name, []any{d}, []string{fmt.Sprintf("hardware clock %s, system clock %s", stamp(c.Value.RTC.Value), stamp(c.Value.System))}})
		}
	}
	return out
}

func findUnsynced(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		if c := h.Node.Clock; c.OK && c.Value.Synchronized.OK && !c.Value.Synchronized.Value {
			out = append(out, sighting{h.Name, []any{}, []string{"the kernel says that nobody keeps its clock right (adjtimex: STA_UNSYNC)"}})
		}
	}
	return out
}
