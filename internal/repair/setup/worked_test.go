package setup

import (
	"os"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestLastWorked(t *testing.T) {
	h := Host{Name: "cp-1", Config: cluster.Config{Hosts: []cluster.Host{{Name: "cp-1", StateDir: t.TempDir()}}}}
	earlier, now := time.Date(2020, time.January, 9, 12, 0, 0, 0, time.UTC), time.Date(2020, time.January, 9, 13, 0, 0, 0, time.UTC)
	for stored, wantDNS := range map[string]time.Time{`{"dns":"2020-01-09T12:00:00Z"}`: earlier, `{"dns":`: {}, `{"dns":"2999-01-09T12:00:00Z"}`: {}} {
		if err := os.WriteFile(h.workedPath(), []byte(stored), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := h.NoteWorking([]cluster.LinkName{cluster.LinkServices}, now, now); err != nil {
			t.Fatal(err)
		}
		if got := h.LastWorked(); !got[cluster.LinkServices].Equal(now) || !got[cluster.LinkDNS].Equal(wantDNS) {
			t.Errorf("after %s: got %v, want Services at %s and DNS at %s", stored, got, now, wantDNS)
		}
	}
}
