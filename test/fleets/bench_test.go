package fleets

import (
	"fmt"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/salvor-project/salvor/internal/vault/heartbeat"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/test/command"
	"github.com/salvor-project/salvor/test/measure"
)

// BenchmarkFleet runs the real binary on clusters in one bucket, and in a bucket each. The baseline
// downloads the same objects by their known keys, with 32 concurrent GET requests.
func BenchmarkFleet(b *testing.B) {
	salvor := command.Salvor(b)
	for _, size := range []struct{ clusters, buckets int }{{100, 1}, {1000, 1}, {1000, 1000}, {4000, 1}} {
		b.Run(fmt.Sprintf("clusters=%d/buckets=%d", size.clusters, size.buckets), func(b *testing.B) {
			f, objects := New(b), map[string]target.Target{}
			for i := range size.clusters {
				d := Healthy(fmt.Sprint("cluster-", i), 0)
				d.Every *= 10 // the setup may take minutes
				t := f.Bucket(fmt.Sprint("bucket-", i%size.buckets), d.Report.Cluster)
				f.Add(d, t)
				o, _, err := heartbeat.Read(b.Context(), f.Open(t), d.Report.Cluster)
				f.Check(err)
				objects[o.Key] = f.Open(t)
			}
			var total measure.Cost
			var peakKiB int64
			for b.Loop() {
				cmd := exec.Command(salvor, "fleet", f.Dir, "-o", "json")
				cost, err := measure.Run(cmd)
				f.Check(err) // exit code 0 means that every status was read and verified
				total, peakKiB = total.Add(cost), max(peakKiB, cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
			}
			b.ReportMetric(total.CPU.Seconds()/float64(b.N), "cpu-s")
			b.ReportMetric(float64(total.Anonymous)/1e6, "anonymous-MB")
			b.ReportMetric(float64(peakKiB<<10)/1e6, "resident-MB")
			b.ReportMetric(f.timeDownloads(objects).Seconds(), "baseline-s")
		})
	}
}

func (f *Fleet) timeDownloads(objects map[string]target.Target) time.Duration {
	var downloads errgroup.Group
	downloads.SetLimit(32)
	begin := time.Now()
	for key, t := range objects {
		downloads.Go(func() error {
			_, err := target.ReadAll(f.t.Context(), t, key, heartbeat.MaxSize)
			return err
		})
	}
	f.Check(downloads.Wait())
	return time.Since(begin)
}
