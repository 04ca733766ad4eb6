package walship

import (
	"context"
	"crypto/ed25519"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// The member of the shipping agent goes down after entry 10.
func TestMemberDown(t *testing.T) {
	const timeline = "000001-abc-x"
	for name, takenOver := range map[string]bool{"another agent takes over": true, "no agent takes over": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				key := ed25519.NewKeyFromSeed(make([]byte, 32))
				store := &raftlog.Store{Cluster: "prod", Signer: key, Trusted: []ed25519.PublicKey{key.Public().(ed25519.PublicKey)},
					Encrypter: must(crypt.NewEncrypter(nil)), Prepared: func(context.Context, target.Target) error { return nil },
					Targets: []target.Target{must(dir.New("disk", t.TempDir(), target.Properties{}))}}
				put := func(index uint64) {
					h := raftlog.Header{Timeline: timeline, Marks: []raftlog.Mark{{Index: index, At: time.Now()}}}
					must(store.Put(t.Context(), store.Targets[0], h, []raftlog.Entry{{Index: index}}))
				}
				put(10)
				s := New(Config{Store: store, Every: time.Second, Log: logging.New(t.Output(), i18n.English, logging.Options{})})
				s.view = view{session: session{Current: raftlog.Current{Timeline: timeline}, shippingSince: time.Now()}, answeredAt: time.Now(), reached: 10}
				w := watcher{Shipper: s, latest: s.view, holderReadAt: time.Now()}
				go s.lanes[0].maintain(t.Context())

				stopped := false
				for second := range 40 {
					if time.Sleep(time.Second); second == 12 && takenOver {
						put(11)
					}
					synctest.Wait()
					stopped = stopped || s.Statuses()[0].State == raftlog.Stopped
				}
				if stopped == takenOver || w.overtaken() != takenOver || s.Shipping() {
					t.Errorf("reported as stopped: %v, gives up the lease: %v, reported as shipping: %v", stopped, w.overtaken(), s.Shipping())
				}
			})
		})
	}
}
