package vault_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// assertErrorContains checks that err contains words.
func assertErrorContains(t testing.TB, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want an error with %q", err, words)
	}
}

// down makes a target reject every request until up is called.
func (w *world) down(i int) (up func()) {
	was := w.cfg.Targets[i]
	w.cfg.Targets[i] = deniedTarget{was, was.Name(), "nowhere"}
	return func() { w.cfg.Targets[i] = was }
}

// glob finds files on a target.
func (w *world) glob(tgt, pattern string) []string {
	w.t.Helper()
	all, err := filepath.Glob(filepath.Join(w.dirs[tgt], pattern))
	must(w.t, err)
	return all
}

// withProperties overrides a target's properties.
type withProperties struct {
	target.Target
	as target.Properties
}

func (d withProperties) Properties() target.Properties { return d.as }

func TestDrillsNeedOneIntactCopy(t *testing.T) {
	w := newWorld(t, 2)
	for n := range 3 {
		must(t, w.vault().SaveDrill(t.Context(), "prod", n))
		w.advanceClock(time.Hour)
	}
	must(t, w.vault().SaveDrill(t.Context(), "staging", 9))
	gives := func(when string, last int, want string, doubts int) {
		t.Helper()
		got, doubtful, err := w.vault().Drills(t.Context(), "prod", last)
		if err != nil || fmt.Sprintf("%s", got) != want || len(doubtful) != doubts {
			t.Errorf("%s: got %s, unverified %v, %v; want %s and %d unverified", when, got, doubtful, err, want, doubts)
		}
	}
	gives("all", 10, "[0 1 2]", 0)
	gives("the last two", 2, "[1 2]", 0)
	for i, disk := range []string{"disk1", "disk2"} {
		for _, file := range w.glob(disk, "drills/*/*") {
			change(t, file, func(b []byte) []byte { return b[1:] })
		}
		gives("damaged on "+disk, 1, []string{"[2]", "[]"}[i], i)
	}
	w.down(0)
	must(t, w.vault().SaveDrill(t.Context(), "prod", 3))
	gives("with one target down", 1, "[3]", 0)
	w.down(1)
	_, _, err := w.vault().Drills(t.Context(), "prod", 1)
	assertErrorContains(t, err, "denied")
	assertErrorContains(t, w.vault().SaveDrill(t.Context(), "prod", 4), "denied")
}

func TestARunbookIsWrittenWhenItChangesAndOnceAMonth(t *testing.T) {
	w := newWorld(t, 1)
	may := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	keep := func(days int, digest string) error {
		return vault.SaveRunbook(t.Context(), w.cfg.Targets[0], may.AddDate(0, 0, days), digest, map[string][]byte{"md": []byte("text"), "html": []byte("page")})
	}
	if err := keep(0, "a"); !errors.Is(err, target.ErrNotFound) {
		t.Errorf("on an empty mount point: %v", err)
	}
	w.vault().Init(t.Context())
	for _, x := range []struct {
		days   int
		digest string
		files  int
	}{{0, "a", 2}, {1, "a", 2}, {2, "b", 4}, {31, "b", 6}} {
		if must(t, keep(x.days, x.digest)); len(w.glob("disk1", "runbooks/*")) != x.files {
			t.Errorf("after %+v: %v", x, w.glob("disk1", "runbooks/*"))
		}
	}
}

func TestLogSkipsRemovableAndDeferredTargets(t *testing.T) {
	w := newWorld(t, 3)
	w.cfg.Targets[0], w.cfg.DeferredTargets = withProperties{w.cfg.Targets[0], target.Properties{Absent: true}}, map[string]bool{"disk2": true}
	whole := w.cfg
	for name, x := range map[string]struct {
		change   func(*vault.Config)
		writable bool
	}{
		"encrypted":           {func(*vault.Config) {}, true},
		"plain":               {func(c *vault.Config) { c.Recipients, c.Plain = nil, true }, true},
		"without a recipient": {func(c *vault.Config) { c.Recipients = nil }, false},
		"without a signer":    {func(c *vault.Config) { c.Signer = nil }, false},
	} {
		w.cfg = whole
		x.change(&w.cfg)
		s, err := w.vault().Log(t.Context(), "prod")
		if err != nil || len(s.Targets) != 1 || s.Targets[0].Name() != "disk3" || (s.Encrypter != nil) != x.writable {
			t.Errorf("%s: %d targets, writable %v, %v", name, len(s.Targets), s.Encrypter != nil, err)
		}
		if _, err := w.vault().Begin(t.Context(), ours, time.Time{}); (err == nil) != x.writable {
			t.Errorf("%s: Begin returned %v, want writable=%v", name, err, x.writable)
		}
	}
}

func TestInitAndTryNameTheTargetsThatFail(t *testing.T) {
	w := newWorld(t, 3)
	w.down(1)
	w.down(2)
	w.cfg.Targets[2] = withProperties{w.cfg.Targets[2], target.Properties{Immutable: true}}
	if failed := w.vault().Try(t.Context()); len(failed) != 1 || failed["disk2"] == nil || len(w.glob("disk1", "try.*")) > 0 {
		t.Errorf("failed: %v, left: %v; want only disk2 to fail, and the immutable target skipped", failed, w.glob("disk1", "*"))
	}
	if failed := w.vault().Init(t.Context()); len(failed) != 2 || failed["disk1"] != nil || len(w.vault().Keys(t.Context())) != 1 {
		t.Errorf("failed: %v, written: %v", failed, w.glob("disk1", "*"))
	}
	must(t, os.WriteFile(filepath.Join(w.dirs["disk1"], "vault-keys", "no.pub"), []byte("no key"), 0o600))
	if keys := w.vault().Keys(t.Context()); len(keys) != 1 {
		t.Errorf("with an invalid key file: got %v, want one key", keys)
	}
}

func TestEmptyMountPointIsRejected(t *testing.T) {
	w := newWorld(t, 1)
	w.vault().Init(t.Context())
	w.cfg.Prepared, w.cfg.Targets = true, append(w.cfg.Targets, w.dirTarget("unmounted"))
	if got := codes(w.list()); got != "target-down unmounted" {
		t.Errorf("problems: %s", got)
	}
	res := w.backup(1)
	must(t, w.vault().SaveDrill(t.Context(), "prod", 1))
	if !errors.Is(res.Failed["unmounted"], vault.ErrUnprepared) || len(w.glob("unmounted", "*")) > 0 {
		t.Errorf("failed: %v; written there: %v", res.Failed, w.glob("unmounted", "*"))
	}
	must(t, os.Remove(filepath.Join(w.dirs["disk1"], "README.txt")))
	if cat := w.list(); len(cat.Entries) != 1 {
		t.Errorf("backups without a README are not listed: %s", codes(cat))
	}
}

func TestHoldRemainsOnUnreachableTarget(t *testing.T) {
	w := newWorld(t, 2)
	id := w.backup(1).Manifest.ID
	must(t, w.vault().Hold(t.Context(), catalog.Hold{Backup: id, Why: "audit"}))
	up := w.down(1)
	assertErrorContains(t, w.vault().Release(t.Context(), id), "disk2")
	up()
	w.complete()
	if holds := w.list().Entries[0].Holds; len(holds) != 1 || len(w.glob("disk1", "backups/*/hold.*")) > 0 {
		t.Errorf("holds: %+v; want it kept on disk2, and not copied back", holds)
	}
	if must(t, w.vault().Release(t.Context(), id)); len(w.list().Entries[0].Holds) > 0 {
		t.Error("the backup is still held after Release")
	}
	assertErrorContains(t, w.vault().Hold(t.Context(), catalog.Hold{Backup: "unknown"}), "failed on every target")
}

func TestDocumentsOfAnotherBackupAreRejected(t *testing.T) {
	w := newWorld(t, 1)
	proven := w.backup(1).Manifest.ID
	w.prove(proven)
	w.advanceClock(time.Hour)
	other := w.backup(2).Manifest.ID
	for _, kind := range []string{"proof", "receipts"} {
		must(t, os.Link(w.glob("disk1", "backups/"+proven+"/"+kind+".*")[0], w.object("disk1", other, kind+".1.json")))
	}
	cat := w.list()
	if e := cat.Entries[0]; len(e.Proofs) > 0 || len(e.Receipts) != 1 || codes(cat) != "document-bad disk1 proof.1.json, document-bad disk1 receipts.1.json" {
		t.Errorf("proofs %v, receipts %v, problems %s", e.Proofs, e.Receipts, codes(cat))
	}
}
