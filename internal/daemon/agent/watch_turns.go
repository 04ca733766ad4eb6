package agent

import (
	"hash/crc32"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// pauseUntilTurn returns how long an agent waits for its next check. The agents take turns, evenly
// spread over the interval, because each observes all hosts. An agent runs at a low priority, so on
// a busy host, its probes can time out if it has to serve all observations at once.
func pauseUntilTurn(cfg cluster.Config, now time.Time) time.Duration {
	every := time.Duration(cfg.Watch.Every)
	agents := slices.DeleteFunc(slices.Clone(cfg.Hosts), func(h cluster.Host) bool { return h.Agent == "" })
	position := slices.IndexFunc(agents, isLocal)
	if position < 0 {
		return every
	}
	// The offset keeps the clusters of a fleet from publishing their status at the same moment.
	offset := time.Duration(crc32.ChecksumIEEE([]byte(cfg.Cluster))) * time.Millisecond
	turn := offset + every*time.Duration(position)/time.Duration(len(agents))
	sinceTurn := (time.Duration(now.UnixNano()) - turn) % every
	return max(every-sinceTurn, every/2) // an alert needs two checks in a row, which must not see the same moment
}
