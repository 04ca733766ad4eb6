// Package vault stores backups on several targets at once. A backup is encrypted as it is uploaded,
// verified by reading it back, and committed by a signed manifest that is written last. The
// catalogue is built from the manifests alone, and data is fetched from any intact copy.
//
// On a target, backups/ID/ contains a backup's parts, manifest.json, proofs, holds and receipts.
// Two kinds of marker files control deletion:
//
//   - lock.* is written before the first part and removed after the manifest. It means that an
//     upload is in progress, until the time in its name.
//   - drop.json is written before a prune deletes anything. It means that the rest may be deleted.
//
// Parts with neither a manifest nor a marker are never deleted. Their manifest was removed
// externally, and they can still be decrypted.
package vault

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Config configures a Vault.
type Config struct {
	Targets           []target.Target
	DeferredTargets   map[string]bool                          // targets that Begin skips; Complete copies to them later
	Trusted           []ed25519.PublicKey                      // verification keys; if empty, those in the vault are used (catalog.TrustVault)
	AnySigner         bool                                     // without Trusted, list the backups of several signers instead of failing; they must not be restored
	HasKey            bool                                     // the caller has a private key, so without Trusted a backup that needs none is rejected
	Signer            ed25519.PrivateKey                       // required for writing
	Recipients        []crypt.Recipient                        // who can decrypt backups; required for a backup unless Plain is set
	Prepared          bool                                     // use only targets that Init has prepared; see ErrUnprepared
	Plain             bool                                     // do not encrypt, which exposes the cluster's secrets to anyone who can read a target
	Chunk             int64                                    // stored bytes per chunk; the default is 4 MiB
	SlowTargetTimeout time.Duration                            // how long a slow target may delay the others per part; the default is 30 seconds
	IdleTimeout       time.Duration                            // the timeout for a small request or a stalled transfer; the default is 1 minute
	LockFor           time.Duration                            // how long an upload's lock lasts; the default is 24 hours
	ReverifyAfter     time.Duration                            // how long Prune relies on an earlier verification; zero always verifies again
	VerifyCopies      bool                                     // Complete reads every copy in full, to find corruption that names and sizes do not reveal
	Now               func() time.Time                         // the default is time.Now
	Progress          func(target, object string, bytes int64) // optional; called frequently and concurrently
	Throttle          func(ctx context.Context, bytes int64)   // optional; blocks until that many bytes may be sent
}

// Vault is a backup repository replicated across targets. It is safe for concurrent use.
type Vault struct {
	cfg Config
}

// New validates the configuration and returns a Vault. It does not contact the targets.
func New(cfg Config) (*Vault, error) {
	if len(cfg.Targets) == 0 {
		return nil, i18n.Errorf("open vault: no targets are configured")
	}
	seen := map[string]bool{}
	for _, t := range cfg.Targets {
		if err := catalog.CheckName(t.Name()); err != nil || seen[t.Name()] {
			return nil, i18n.Errorf("open vault: target name %q is invalid or used twice", t.Name())
		}
		seen[t.Name()] = true
	}
	cfg.Chunk = cmp.Or(cfg.Chunk, 4<<20)
	cfg.SlowTargetTimeout = cmp.Or(cfg.SlowTargetTimeout, 30*time.Second)
	cfg.IdleTimeout = cmp.Or(cfg.IdleTimeout, time.Minute)
	cfg.LockFor = cmp.Or(cfg.LockFor, 24*time.Hour)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Throttle == nil {
		cfg.Throttle = func(context.Context, int64) {}
	}
	if cfg.Progress == nil {
		cfg.Progress = func(string, string, int64) {}
	}
	return &Vault{cfg: cfg}, nil
}

// NewKey generates a signing key. It is called when a vault is initialized.
func NewKey() (ed25519.PrivateKey, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, i18n.Errorf("generate signing key: %w", err)
	}
	return key, nil
}

// Object names and prefixes in a vault.
const (
	readmeKey    = "README.txt"
	keysKey      = "vault-keys/" // one object per verification key
	backupsKey   = "backups/"
	manifestName = "manifest.json"
	holdPrefix   = "hold."
	proofPrefix  = "proof."
	receiptsName = "receipts."
	lockPrefix   = "lock."
	dropName     = "drop.json"
	tryPrefix    = "try."
)

// The parts of a backup. One that was taken through the API has objects instead of a snapshot.
const (
	SnapshotPart = "etcd.snapshot"
	IndexPart    = "etcd.index" // locates the objects in a large snapshot; no restore needs it
	ObjectsPart  = "objects.jsonl"
	BundlePart   = "bundle.tar"
)

const maxDocument = 64 << 20 // in bytes; a manifest needs a 64-byte digest per 4 MiB of backup

func key(id, name string) string { return backupsKey + id + "/" + name }

// KeyOf returns the key of the object that holds a part of a backup.
func KeyOf(id string, p catalog.Part) string { return key(id, p.Object) }

func splitKey(k string) (id, name string, ok bool) {
	rest, ok := strings.CutPrefix(k, backupsKey)
	if !ok {
		return "", "", false
	}
	id, name, ok = strings.Cut(rest, "/")
	return id, name, ok && !strings.Contains(name, "/") && catalog.CheckName(id) == nil
}

// uniqueSuffix returns a unique suffix for a name: the current time and random bytes.
func (v *Vault) uniqueSuffix() string {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return fmt.Sprintf("%d-%s", v.cfg.Now().UnixMilli(), hex.EncodeToString(b[:]))
}

// eachTarget calls do for all targets concurrently and returns the results by target name. A target that
// takes longer than Config.IdleTimeout gets a timeout error, and its late result is discarded.
func (v *Vault) eachTarget(ctx context.Context, do func(ctx context.Context, t target.Target) error) map[string]error {
	return v.eachTargetWithin(ctx, v.cfg.IdleTimeout, do)
}

func (v *Vault) eachTargetWithin(ctx context.Context, limit time.Duration, do func(ctx context.Context, t target.Target) error) map[string]error {
	type answer struct {
		name string
		err  error
	}
	ctx, cancel := timelimit.WithTimeout(ctx, limit)
	defer cancel()
	answers := make(chan answer, len(v.cfg.Targets))
	errs := map[string]error{}
	for _, t := range v.cfg.Targets {
		errs[t.Name()] = i18n.Errorf("target %s did not respond within %s", t.Name(), limit)
		go func() { answers <- answer{t.Name(), do(ctx, t)} }()
	}
	for range v.cfg.Targets {
		select {
		case a := <-answers:
			errs[a.name] = a.err
		case <-ctx.Done():
			return errs
		}
	}
	return errs
}

// onlyFailures removes the targets that succeeded from the results of eachTarget.
func onlyFailures(results map[string]error) map[string]error {
	maps.DeleteFunc(results, func(_ string, err error) bool { return err == nil })
	return results
}

// errorIfAllFailed returns nil if any target succeeded, and otherwise all errors.
func errorIfAllFailed(results map[string]error) (all error) {
	for _, err := range results {
		if err == nil {
			return nil
		}
		all = errors.Join(all, err)
	}
	return all
}

// putDoc writes a small document and verifies it. Writing the same content again is not an error.
func putDoc(ctx context.Context, t target.Target, k string, b []byte, retainUntil time.Time) error {
	temporary := strings.HasPrefix(k, tryPrefix)
	if _, name, ok := splitKey(k); ok {
		temporary = isMarker(name) || strings.HasPrefix(name, holdPrefix)
	}
	err := t.Put(ctx, k, bytes.NewReader(b), target.PutOptions{RetainUntil: retainUntil, Temporary: temporary})
	if err != nil && !errors.Is(err, target.ErrExists) {
		return err
	}
	got, readErr := target.ReadAll(ctx, t, k, maxDocument)
	if readErr != nil {
		return i18n.Errorf("read back: %w", errors.Join(err, readErr))
	}
	if !bytes.Equal(got, b) {
		return &target.Error{Target: t.Name(), Op: "put", Key: k, Err: errors.Join(errReadBack, err)}
	}
	return nil
}

var errReadBack = i18n.Errorf("the data read back differs from what was written")

// trustedKeys returns the verification keys to use, and where they come from.
func (v *Vault) trustedKeys(ctx context.Context) ([]ed25519.PublicKey, catalog.Trust) {
	if len(v.cfg.Trusted) > 0 {
		return v.cfg.Trusted, catalog.TrustConfigured
	}
	return v.Keys(ctx), catalog.TrustVault
}

// Keys returns the verification keys stored in the vault, sorted by ID. Every host that has prepared
// the vault has one there, but anyone with write access can add another. Unreachable targets are
// skipped.
func (v *Vault) Keys(ctx context.Context) []ed25519.PublicKey {
	var mu sync.Mutex
	found := map[string]ed25519.PublicKey{}
	v.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		all, err := t.List(ctx, keysKey)
		for _, o := range all {
			b, readErr := target.ReadAll(ctx, t, o.Key, 1000)
			if pub, keyErr := catalog.ParsePublic(string(b)); readErr == nil && keyErr == nil {
				mu.Lock()
				found[catalog.KeyID(pub)] = pub
				mu.Unlock()
			}
		}
		return err
	})
	mu.Lock()
	defer mu.Unlock()
	var keys []ed25519.PublicKey
	for _, id := range slices.Sorted(maps.Keys(found)) {
		keys = append(keys, found[id])
	}
	return keys
}

func (v *Vault) target(name string) (target.Target, bool) {
	for _, t := range v.cfg.Targets {
		if t.Name() == name {
			return t, true
		}
	}
	return nil, false
}

// signAndStore signs a document and writes it to every target that has the backup's manifest. It
// succeeds if at least one write does.
func (v *Vault) signAndStore(ctx context.Context, id, name string, kind catalog.Kind, doc any) error {
	b, err := catalog.Sign(kind, doc, v.cfg.Signer)
	if err != nil {
		return err
	}
	err = errorIfAllFailed(v.eachTarget(ctx, func(ctx context.Context, t target.Target) error {
		if _, err := t.Stat(ctx, key(id, manifestName)); err != nil {
			return err
		}
		return putDoc(ctx, t, key(id, name), b, time.Time{})
	}))
	if err != nil {
		return i18n.Errorf("write %s of backup %s: failed on every target: %w", kind, id, err)
	}
	return nil
}

// marker is the content of lock.* and drop.json. Most of it is only informational.
type marker struct {
	Who     string    `json:"who"`
	Why     string    `json:"why"`
	At      time.Time `json:"at"`
	Until   time.Time `json:"until,omitzero"`
	Process string    `json:"process,omitempty"` // the uploading process; see processID
}

func (m marker) bytes() []byte {
	b, _ := json.MarshalIndent(m, "", "  ") // cannot fail with strings and times
	return append(b, '\n')
}

// observedReader reports the size of every read that returns data.
type observedReader struct {
	r       io.Reader
	observe func(bytes int64)
}

func (o observedReader) Read(p []byte) (int, error) {
	n, err := o.r.Read(p)
	if n > 0 {
		o.observe(int64(n))
	}
	return n, err
}
