package vault_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/test/s3server"
)

// MinIO lists an unfinished upload only under its exact key. Such uploads must be cleaned up too.
func TestIntegrationCleansUpUploadsListedOnlyByExactKey(t *testing.T) {
	s := s3server.Start(t)
	w := newWorld(t, 0)
	direct := w.bucket(s)
	o := bucketOptions(s.Proxy(t, func(rw http.ResponseWriter, r *http.Request) bool {
		if !r.URL.Query().Has("uploads") || r.Method != http.MethodGet || strings.HasSuffix(r.URL.Query().Get("prefix"), ".age") {
			return false
		}
		fmt.Fprint(rw, `<ListMultipartUploadsResult><IsTruncated>false</IsTruncated></ListMultipartUploadsResult>`)
		return true
	}))
	o.Bucket = filepath.Base(w.dirs["bucket"])
	minio, err := s3.New("bucket", o, target.Properties{Media: "object"})
	if err != nil {
		t.Fatal(err)
	}
	w.cfg.Targets = []target.Target{minio}
	for _, abandon := range []bool{true, false} {
		b, err := w.vault().Begin(t.Context(), ours, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.Part(t.Context(), "etcd.snapshot", io.MultiReader(bytes.NewReader(halfCompressible(1, 24_000_000)), failingReader{errors.New("killed")})); err == nil {
			t.Fatal("Part succeeded although its source failed")
		}
		if found, err := direct.List(t.Context(), "backups/"); err != nil || !slices.ContainsFunc(found, func(o target.Object) bool { return o.Partial }) {
			t.Fatalf("got %v, %v; want a partial upload", found, err)
		}
		if abandon {
			b.Abandon(t.Context())
		}
		w.advanceClock(48 * time.Hour)
		if _, err := w.vault().Collect(t.Context()); err != nil {
			t.Fatal(err)
		}
		if found, err := direct.List(t.Context(), "backups/"); err != nil || len(found) != 0 {
			t.Errorf("abandoned %v: left %v, %v", abandon, found, err)
		}
	}
}
