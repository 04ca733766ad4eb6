package backup

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// The manifest claims a snapshot of one exabyte.
func TestProveChecksFreeSpaceFirst(t *testing.T) {
	v, err := Open(&cluster.Vault{Plain: true, Targets: []cluster.VaultTarget{{Name: "a", Dir: t.TempDir()}}}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	e := catalog.Entry{Manifest: catalog.Manifest{Format: 1, ID: "x", Created: time.Now(), Parts: []catalog.Part{{Name: SnapshotPart, Object: "o",
		Plain: catalog.Digest{Size: 1 << 60}, Sealed: catalog.Digest{Size: 1}, Chunk: 1, Chunks: []string{"00"}}}},
		Copies: []catalog.Copy{{Target: "a", State: catalog.Complete}}}
	scratch := t.TempDir()
	if _, err := v.Prove(t.Context(), e, ProveOptions{Scratch: scratch, Unsigned: true}); err == nil || !strings.Contains(err.Error(), "are needed") {
		t.Errorf("got %v, want an error about free space", err)
	}
	if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Errorf("scratch directory has %v, %v; want it empty", left, err)
	}
}

// Another writer has added its own key and backup to the vault. A host with a local signing key
// must not trust that backup.
func TestLocalSigningKeyIsTrustRoot(t *testing.T) {
	dir, here := t.TempDir(), t.TempDir()
	write := func(name string) string {
		key := filepath.Join(here, name)
		if _, _, err := SigningKey(key); err != nil {
			t.Fatal(err)
		}
		c := &cluster.Vault{Plain: true, SigningKey: key, Targets: []cluster.VaultTarget{{Name: "a", Dir: dir}}}
		v, err := Open(c, Options{Write: true})
		if err != nil {
			t.Fatal(err)
		}
		defer v.Close()
		prepared(t, v)
		b, err := v.Begin(t.Context(), catalog.Cluster{Name: name}, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.Part(t.Context(), SnapshotPart, strings.NewReader(name)); err != nil {
			t.Fatal(err)
		}
		if _, err := b.Commit(t.Context(), vault.Facts{Cluster: catalog.Cluster{Name: name}, Revision: 1}); err != nil {
			t.Fatal(err)
		}
		return key
	}
	own := write("own")
	write("stranger")
	for key, want := range map[string]int{own: 1, "": 2, filepath.Join(here, "none"): 2} {
		v, err := Open(&cluster.Vault{Plain: true, SigningKey: key, Targets: []cluster.VaultTarget{{Name: "a", Dir: dir}}}, Options{AnySigner: true})
		if err != nil {
			t.Fatal(err)
		}
		all, _, err := v.Candidates(t.Context(), catalog.Cluster{}, time.Now())
		if err != nil || len(all) != want || want == 1 && (all[0].Cluster.Name != "own" || all[0].Trust != catalog.TrustConfigured) || want == 2 && all[0].Trust != catalog.TrustVault {
			t.Errorf("signing key %q: got %+v, %v; want %d backups", key, all, err, want)
		}
		_ = v.Close() // nothing to close for a directory
	}
}

func prepared(t *testing.T, v *Vault) {
	t.Helper()
	for name, err := range v.Prepare(t.Context()) {
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
}

// The bundle is intact, but the data that it is compared with is unreadable.
func TestProveFailsIfDataIsUnreadable(t *testing.T) {
	dir := t.TempDir()
	key := filepath.Join(t.TempDir(), "sign")
	if _, _, err := SigningKey(key); err != nil {
		t.Fatal(err)
	}
	v, err := Open(&cluster.Vault{Plain: true, SigningKey: key, Targets: []cluster.VaultTarget{{Name: "a", Dir: dir}}}, Options{Write: true})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	prepared(t, v)
	b, err := v.Begin(t.Context(), catalog.Cluster{Name: "c"}, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if err := (bundle.Bundle{Format: bundle.Format, Cluster: "c", Created: time.Now()}).Write(&text); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Part(t.Context(), BundlePart, &text); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Commit(t.Context(), vault.Facts{Cluster: catalog.Cluster{Name: "c"}, Revision: 1}); err != nil {
		t.Fatal(err)
	}
	cat, err := v.List(t.Context())
	if err != nil || len(cat.Entries) != 1 {
		t.Fatal(cat, err)
	}
	opened, err := v.OpenFrom(cat.Entries[0], nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	image := filepath.Join(dir, "image.db")
	if err := os.WriteFile(image, bytes.Repeat([]byte("no db"), 9000), 0o600); err != nil {
		t.Fatal(err)
	}
	x := testRestore{vault: v, entry: cat.Entries[0], opened: opened, proof: catalog.Proof{Passed: true}}
	if err := x.checkBundle(t.Context(), image); err != nil || x.proof.Passed || len(x.proof.Notes) == 0 || x.proof.Notes[0].Code != ProofDamage {
		t.Errorf("got %v, %+v; want a failed test restore that reports damage", err, x.proof)
	}
}

// Damage to a value that a restore does not need must not fail the test. A backup that failed is never
// chosen, and it may be the only one.
func TestProveIgnoresUnneededValues(t *testing.T) {
	packed, err := os.ReadFile(filepath.Join("..", "etcd", "datadir", "internal", "bolt", "testdata", "3.6.16.db.gz"))
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	db, err := io.ReadAll(z)
	if err != nil || !bytes.Contains(db, []byte("clusterVersion3.")) {
		t.Fatalf("the fixture has no cluster version: %v", err)
	}
	db = bytes.ReplaceAll(db, []byte("clusterVersion3."), []byte("clusterVersion3x"))
	sum, image := sha256.Sum256(db), filepath.Join(t.TempDir(), "image.db")
	if err := os.WriteFile(image, append(db, sum[:]...), 0o600); err != nil {
		t.Fatal(err)
	}
	x := testRestore{options: ProveOptions{Say: func(string, ...any) {}}, scratch: &scratch{dir: filepath.Dir(image)}, proof: catalog.Proof{Passed: true}}
	if err := x.checkSnapshot(t.Context(), image); err != nil || !x.proof.Passed {
		t.Errorf("want a passed proof, got %v, %+v", err, x.proof)
	}
}
