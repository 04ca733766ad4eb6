package probe

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube/hazard"
)

// HazardTimeout returns how long the objects of one candidate may be scanned: eight seconds, or half
// of the time that ctx has left if that is more.
func HazardTimeout(ctx context.Context) time.Duration {
	end, _ := ctx.Deadline()
	return max(8*time.Second, time.Until(end)/2)
}

const minHazardTime = 500 * time.Millisecond

// HazardScan is the result of scanning a db's objects. Err is set if the scan failed.
type HazardScan struct {
	Hazards cluster.Known[cluster.Hazards]
	Err     error
}

// Hazards scans the objects of one db if there is enough time, and closes them. inputs is called
// within the time limit, because it reads files.
func Hazards(ctx context.Context, objects *datadir.Objects, inputs func() hazard.Inputs) HazardScan {
	if end, ok := ctx.Deadline(); ok && time.Until(end) < minHazardTime {
		objects.Close()
		return HazardScan{Hazards: cluster.Unknown[cluster.Hazards]("no time left to scan its objects: retry with a larger --budget")}
	}
	ctx, cancel := context.WithTimeout(ctx, HazardTimeout(ctx))
	defer cancel()
	return AtLowPriority(ctx, HazardScan{Hazards: TimedOut[cluster.Hazards]()}, func() HazardScan {
		defer objects.Close()
		scan := hazard.New(inputs())
		err := objects.Each(ctx, func(key, value []byte) error {
			scan.Add(string(key), value)
			return nil
		})
		if err != nil {
			return HazardScan{cluster.From(cluster.Hazards{}, err), err}
		}
		return HazardScan{Hazards: cluster.Is(scan.Done())}
	})
}
