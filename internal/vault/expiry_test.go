package vault_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/test/s3server"
)

// The bucket's key is revoked during an upload. The other target gets the backup, the error says
// what to do, the bucket lists no incomplete backup, and the upload resumes with a new key.
func TestIntegrationAccessKeyExpiresDuringUpload(t *testing.T) {
	s := s3server.Start(t)
	w := newWorld(t, 1)
	w.bucket(s)
	o := bucketOptions(s.Endpoint)
	o.Bucket = filepath.Base(w.dirs["bucket"])
	with := func(access string) target.Target {
		o.AccessKey, o.SecretKey = access, "secret-of-"+access
		one, err := s3.New("bucket", o, target.Properties{Media: "object"})
		if err != nil {
			t.Fatal(err)
		}
		return one
	}
	s.Grant(t, "agent-1", "secret-of-agent-1")
	disk := w.cfg.Targets[:1:1]
	revoking := func() io.Reader {
		data := halfCompressible(5, 24<<20)
		return io.MultiReader(bytes.NewReader(data[:20<<20]), &onRead{func() { s.Revoke(t, "agent-1") }}, bytes.NewReader(data[20<<20:]))
	}
	put := func(v *vault.Vault) (vault.Result, error) {
		b, err := v.Begin(t.Context(), ours, time.Time{})
		if err != nil {
			return vault.Result{}, err
		}
		if _, err := b.Part(t.Context(), "etcd.snapshot", revoking()); err != nil {
			return vault.Result{}, err
		}
		return b.Commit(t.Context(), vault.Facts{Revision: 1})
	}
	denied := func(err error) {
		t.Helper()
		if !errors.Is(err, target.ErrDenied) || !strings.Contains(err.Error(), "has expired: replace it") {
			t.Errorf("got %v, want ErrDenied with a hint about the expired key", err)
		}
	}
	w.cfg.Targets = append(disk, with("agent-1"))
	res, err := put(w.vault())
	if err != nil || len(res.Receipts) != 1 {
		t.Fatalf("got %+v, %v", res, err)
	}
	denied(res.Failed["bucket"])
	if _, err := w.vault().Complete(t.Context(), nil); err != nil { // the bucket is skipped
		t.Error(err)
	}
	s.Grant(t, "agent-2", "secret-of-agent-2")
	w.cfg.Targets = append(disk, with("agent-2"))
	if got := codes(w.list()); !strings.HasPrefix(got, "leftover bucket") {
		t.Errorf("after new keys: %s", got)
	}
	done, err := w.vault().Complete(t.Context(), nil)
	if err != nil || len(done) != 1 || done[0].Err != nil || done[0].Resumed == 0 {
		t.Fatalf("got %+v, %v", done, err)
	}
	w.cfg.Targets = w.cfg.Targets[1:]
	if cat := w.list(); len(cat.Entries) != 1 || w.vault().Check(t.Context(), cat.Entries[0])[0].Err != nil {
		t.Errorf("the bucket alone: %s", codes(cat))
	}
	// Without another target, the backup fails and is not listed.
	s.Grant(t, "agent-1", "secret-of-agent-1")
	w.cfg.Targets = []target.Target{with("agent-1")}
	_, err = put(w.vault())
	denied(err)
	w.cfg.Targets = []target.Target{with("agent-2")}
	if cat := w.list(); len(cat.Entries) != 1 {
		t.Errorf("%d backups", len(cat.Entries))
	}
}

// The server's response to a part with an expired key can be lost in a connection reset.
func TestIntegrationExpiredKeyIsNamedAfterAConnectionReset(t *testing.T) {
	s := s3server.Start(t)
	w := newWorld(t, 1)
	w.bucket(s)
	var expired atomic.Bool
	o := bucketOptions(s.Proxy(t, func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("partNumber") {
			expired.Store(true)
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = conn.(*net.TCPConn).SetLinger(0), conn.Close()
			}
			return true
		}
		if !expired.Load() {
			return false
		}
		s3server.Refuse(w, http.StatusForbidden, "InvalidAccessKeyId", "unknown key")
		return true
	}))
	o.Bucket = filepath.Base(w.dirs["bucket"])
	bucket, err := s3.New("bucket", o, target.Properties{Media: "object"})
	if err != nil {
		t.Fatal(err)
	}
	err = bucket.Put(t.Context(), "large", bytes.NewReader(make([]byte, 2*o.PartSize)), target.PutOptions{})
	if !errors.Is(err, target.ErrDenied) || !strings.Contains(err.Error(), "has expired: replace it") {
		t.Errorf("got %v, want a hint that the key has expired", err)
	}
}

// onRead is an empty reader that calls a function when it is read.
type onRead struct{ do func() }

func (r *onRead) Read([]byte) (int, error) { r.do(); return 0, io.EOF }

// The clock is set back between two backups. Both stay readable, the first is reported as being
// from the future, nothing is pruned because of it, and later backups and cleanups work.
func TestClockAnHourBack(t *testing.T) {
	w := newWorld(t, 2)
	before := w.backup(1).Manifest
	w.prove(before.ID)
	w.advanceClock(-time.Hour)
	after := w.backup(2).Manifest
	cat := w.list()
	if len(cat.Entries) != 2 || len(cat.Problems) != 0 || cat.Entries[0].Manifest.ID != before.ID || !after.Created.Before(before.Created) {
		t.Fatalf("%d entries, %s", len(cat.Entries), codes(cat))
	}
	for _, e := range cat.Entries {
		w.mustRead(e)
	}
	judged := retention.Evaluate(cat.Entries, nil, retention.Objectives{}, w.now)
	if len(judged) != 1 || judged[0].Newest.Backup != before.ID || judged[0].Lacks[0].Code != string(retention.LackClock) || judged[0].OK {
		t.Errorf("got status %+v, want the clock problem reported", judged)
	}
	p := retention.Policy{ProofLevel: 4, Tiers: []retention.Tier{{Name: "hot", For: time.Minute}}}
	for range 4 { // while the clock catches up, and afterwards
		if d, dropped, err := w.vault().Prune(t.Context(), p, false); err != nil || len(dropped) != 0 {
			t.Fatalf("at %s: dropped %+v, %v: %+v", w.now, dropped, err, d)
		}
		if done, err := w.vault().Collect(t.Context()); err != nil || len(done) != 0 {
			t.Errorf("collected %+v, %v", done, err)
		}
		w.advanceClock(45 * time.Minute)
	}
	// The clock has caught up, so a new proof makes that backup the last proven one.
	last := w.backup(3).Manifest.ID
	w.prove(last)
	w.advanceClock(time.Hour)
	d, _, err := w.vault().Prune(t.Context(), p, false)
	if err != nil || len(d.Keep) != 1 || d.Keep[0].Backup != last {
		t.Errorf("%+v, %v", d, err)
	}
}
