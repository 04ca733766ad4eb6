package local

import (
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// staUnsync is STA_UNSYNC from adjtimex(2): the clock is not synchronized.
const staUnsync = 0x40

// clock reads the host's system clock, hardware clock and synchronization status.
func (h localHost) clock() (cluster.ClockFacts, error) {
	now := time.Now()
	c := cluster.ClockFacts{System: now.UTC(), RTC: cluster.Unknown[time.Time]("%v", errOffline),
		Synchronized: cluster.Unknown[bool]("%v", errOffline)}
	if !h.isLive() {
		return c, nil
	}
	var t unix.Timex
	if _, err := unix.Adjtimex(&t); err != nil {
		c.Synchronized = cluster.Unknown[bool]("%v", err)
	} else {
		c.Synchronized = cluster.Is(t.Status&staUnsync == 0)
	}
	var up unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &up); err == nil {
		c.Booted = now.Add(-time.Duration(up.Nano())).UTC().Truncate(time.Second)
	}
	c.RTC = cluster.From(rtc())
	return c, nil
}

// rtc reads the hardware clock, which most hosts keep in UTC.
func rtc() (time.Time, error) {
	date, err := os.ReadFile("/sys/class/rtc/rtc0/date")
	if err != nil {
		return time.Time{}, err
	}
	clock, err := os.ReadFile("/sys/class/rtc/rtc0/time")
	if err != nil {
		return time.Time{}, err
	}
	t, err := time.Parse("2006-01-02 15:04:05", strings.TrimSpace(string(date))+" "+strings.TrimSpace(string(clock)))
	if err != nil {
		return t, i18n.Errorf("read hardware clock: %w", err)
	}
	return t.UTC(), nil
}
