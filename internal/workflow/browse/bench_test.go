package browse

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// BenchmarkFirstPage measures the time from opening a db to the first 500 pods that kubectl shows.
// It uses the db of package datadir's benchmarks, which is 3.3 GB with 100,000 live pods.
func BenchmarkFirstPage(b *testing.B) {
	file := filepath.Join(os.Getenv("SALVOR_BENCH"), "old.db")
	if _, err := os.Stat(file); err != nil {
		b.Skip("SALVOR_BENCH names no folder with subjects: make bench makes them")
	}
	for b.Loop() {
		begin := time.Now()
		s, err := objects.Open(b.Context(), file, objects.Options{})
		if err != nil {
			b.Fatal(err)
		}
		server, err := NewServer(b.Context(), s, "")
		if err != nil {
			b.Fatal(err)
		}
		r := httptest.NewRequest(http.MethodGet, "/api/v1/pods?limit=500", nil)
		r.Header.Set("Accept", tableFormat)
		w := httptest.NewRecorder()
		server.ServeHTTP(w, r)
		if w.Code != http.StatusOK || w.Body.Len() < 100_000 {
			b.Fatalf("status %d, %d bytes", w.Code, w.Body.Len())
		}
		b.ReportMetric(time.Since(begin).Seconds(), "s/page")
		_ = s.Close()
	}
}
