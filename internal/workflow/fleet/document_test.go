package fleet

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// TestFormat1 reads a status that a real agent published, signed again with neutral names. Do not regenerate it.
func TestFormat1(t *testing.T) {
	s, err := loadSource("testdata/format1/salvor.yaml")
	must(t, err)
	root, err := filepath.Abs("testdata/format1")
	must(t, err)
	o := newFetcher(time.Minute, new(sync.Map)).fetch(t.Context(), cluster.VaultTarget{Name: "disk", Dir: root}, s.cluster)
	d, err := decode(o.content, s.trusted)
	must(t, errors.Join(o.err, err))
	r := newRow(Entry{}, s, s.judge(o, time.Time{}, d.Published))
	if !status.IsSafe(r.State) || r.Status.Backup.Created.IsZero() || r.Status.Certificates.Expires.IsZero() || len(r.Status.Log.Targets) == 0 || r.Checked.IsZero() {
		t.Errorf("got %+v, want a safe cluster with a backup, certificates and a log", r)
	}
}

// FuzzStatus tries each input as a stored object, and as a document that a trusted agent has signed.
func FuzzStatus(f *testing.F) {
	paths, _ := filepath.Glob("testdata/format1/status/*/*.json")
	b, err := os.ReadFile(paths[0])
	must(f, err)
	var envelope struct{ Document json.RawMessage }
	var seed Document
	must(f, json.Unmarshal(b, &envelope))
	must(f, json.Unmarshal(envelope.Document, &seed))
	f.Add(b)
	f.Add([]byte(envelope.Document))
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	s := source{cluster: seed.Report.Cluster, trusted: []ed25519.PublicKey{key.Public().(ed25519.PublicKey)}}
	read := func(b []byte) Row {
		return newRow(Entry{}, s, s.judge(stored{Object: target.Object{Key: seed.Object}, content: b}, time.Time{}, seed.Published))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if r := read(b); r.Status != nil || status.IsSafe(r.State) {
			t.Errorf("an unsigned status was accepted: %+v", r)
		}
		signed, _ := catalog.Sign(documentKind, json.RawMessage(b), key) // invalid JSON gives an empty object
		r := read(signed)
		if _, err := json.Marshal([]any{r, r.Cells(seed.Published), r.Text.In(i18n.Chinese)}); err != nil || r.Pending() || status.Severity(r.State) < 0 {
			t.Errorf("got %+v, %v, want a row that can be printed", r, err)
		}
	})
}
