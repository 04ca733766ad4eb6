package diagnose_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// threadCPUTime returns this thread's CPU time, which other load on the host does not affect.
func threadCPUTime(t *testing.T) time.Duration {
	t.Helper()
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_THREAD, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// The time of a diagnosis grows at most linearly with the number of snapshots and backups.
func TestIntegrationThousandsOfBackups(t *testing.T) {
	world := func(n int) cluster.Facts {
		w := onlyVault()
		for i := range n {
			withSnapshot(w, fmt.Sprintf("/b/%05d.db", i), int64(100+i), func(s *cluster.SnapshotFacts) {
				s.Modified, s.SHA256 = s.Modified.Add(time.Duration(i)*time.Second), fmt.Sprintf("a%d", i)
				if i < n-8 {
					s.Trailer, s.SHA256 = cluster.TrailerUnread, ""
				}
			})
			w.Facts.Backups.Value = append(w.Facts.Backups.Value, cluster.BackupFacts{ID: fmt.Sprintf("b%d", i), Created: ago(w, time.Duration(n-i)*time.Hour), Revision: int64(i), ClusterID: "a",
				SHA256: fmt.Sprintf("a%d", i), OnlineTargets: []string{"disk"}, Missing: []string{"keys"}})
		}
		return w.Facts
	}
	took := func(n int) time.Duration {
		f := world(n)
		began := threadCPUTime(t)
		d := diagnose.Diagnose(f)
		if c, ok := d.Chosen(); !ok || c.Path != fmt.Sprintf("/b/%05d.db", n-1) || len(d.Candidates) != 2*n {
			t.Fatalf("%d backups: chose %+v among %d candidates, want the newest snapshot", n, c, len(d.Candidates))
		}
		return threadCPUTime(t) - began
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	few, many := took(500), took(5000)
	t.Logf("500: %s, 5000: %s", few, many)
	if many > 40*few+100*time.Millisecond {
		t.Errorf("500 backups take %s, 5000 take %s; want linear growth", few, many)
	}
}
