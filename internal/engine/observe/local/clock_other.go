//go:build unix && !linux

package local

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// clock reads only the system clock on systems other than Linux.
func (localHost) clock() (cluster.ClockFacts, error) {
	return cluster.ClockFacts{System: time.Now().UTC(), RTC: cluster.Unknown[time.Time]("supported only on Linux"),
		Synchronized: cluster.Unknown[bool]("supported only on Linux")}, nil
}
