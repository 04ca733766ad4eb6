package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/datadir/boot"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/bundle/sample"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// ErrProof reports that a backup failed its test restore. The failure is recorded in the vault.
var ErrProof = i18n.Errorf("the backup failed its test restore")

// The codes of the notes in a test-restore record, each with its arguments. Package i18n has their
// messages.
const (
	ProofFetch    = "proof-fetch"    // why
	ProofDamage   = "proof-damage"   // rung, what
	ProofBundle   = "proof-bundle"   // code, what: something is missing that the manifest does not list as missing
	ProofCluster  = "proof-cluster"  // manifest, data
	ProofRevision = "proof-revision" // manifest, data
	ProofRestore  = "proof-restore"  // why
	ProofDisputed = "proof-disputed" // members: they differed, and there was no majority
	ProofMinority = "proof-minority" // members, revision: the backup differs from that majority
	ProofMajority = "proof-majority" // members, revision: they had the same data; informational
	ProofContent  = "proof-content"  // revision, keys, hash: what etcd served; informational
	ProofDecoded  = "proof-decoded"  // objects: no API server was available; informational
	ProofServed   = "proof-served"   // objects, version: what an API server returned; informational
	ProofUnserved = "proof-unserved" // resources: what it could not serve; informational
)

// ProveOptions configure a test restore.
type ProveOptions struct {
	Targets []string // the targets to fetch from; empty means all
	Scratch string   // directory for temporary copies; empty means the system's
	Who     string
	Now     func() time.Time
	Say     func(format string, args ...any)
	// Unsigned skips recording the result in the vault, for a host without the signing key.
	Unsigned bool
}

// Prove test-restores a backup. It fetches and decrypts the backup, restores it, starts etcd on it,
// and compares the data with the bundle and with the majority's hash. The signed result is stored in the
// vault whether or not it passed, and a failure is returned as ErrProof. Any other error, such as a target
// that is down, means that the test could not run and nothing was recorded.
func (v *Vault) Prove(ctx context.Context, e catalog.Entry, o ProveOptions) (catalog.Proof, error) {
	if o.Say == nil {
		o.Say = func(string, ...any) {}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	keys, err := v.Identities()
	if err != nil {
		return catalog.Proof{}, i18n.Errorf("test-restore backup %s: %w", e.Manifest.ID, err)
	}
	opened, err := v.OpenFrom(e, keys, o.Targets)
	if err != nil {
		return catalog.Proof{}, err
	}
	o.Scratch = cmp.Or(o.Scratch, os.TempDir())
	part, _ := dataPart(e.Manifest)
	scratch, err := v.scratchFor(part, o)
	if err != nil {
		return catalog.Proof{}, i18n.Errorf("test-restore backup %s: %w", e.Manifest.ID, err)
	}
	defer scratch.close()
	t := testRestore{vault: v, options: o, entry: e, opened: opened, scratch: scratch,
		proof: catalog.Proof{Backup: e.Manifest.ID, Who: o.Who, Passed: true, Level: -1}}
	if err := t.run(ctx); err != nil {
		return t.proof, i18n.Errorf("test-restore backup %s: %w", e.Manifest.ID, err)
	}
	if c := e.Manifest.Comparison; t.proof.Passed && e.Manifest.Unconfirmed() { // not recorded, because a failed backup is never restored
		return t.proof, i18n.WithHint(i18n.Errorf("backup %s can be restored, but is not proven: only %d of %d members could be compared when it was taken", e.Manifest.ID, len(c.Agreed), c.Voters),
			"make sure that salvor.yaml lists all members and that their hosts respond, then run `salvor backup`")
	}
	t.proof.When = o.Now().UTC()
	t.proof.From = t.targetsUsed()
	if !o.Unsigned {
		if err := v.Attest(ctx, t.proof); err != nil {
			return t.proof, err
		}
	}
	if !t.proof.Passed {
		return t.proof, i18n.Errorf("%w: %s", ErrProof, e.Manifest.ID)
	}
	return t.proof, nil
}

type testRestore struct {
	vault   *Vault
	options ProveOptions
	entry   catalog.Entry
	opened  *vault.Opened
	scratch *scratch
	proof   catalog.Proof
}

func (t *testRestore) fail(code string, args ...string) {
	t.proof.Passed = false
	t.note(code, args...)
}

// note adds a note to the result. args alternate between names and values.
func (t *testRestore) note(code string, args ...string) {
	n := catalog.Note{Code: code, Args: map[string]string{}}
	for i := 0; i+1 < len(args); i += 2 {
		n.Args[args[i]] = args[i+1]
	}
	t.proof.Notes = append(t.proof.Notes, n)
}

func (t *testRestore) run(ctx context.Context) error {
	if t.entry.Manifest.Objects != nil {
		return t.runOnObjects(ctx)
	}
	if err := t.fetch(ctx, SnapshotPart); err != nil {
		return t.fetchFailed(ctx, err)
	}
	if err := t.checkBundle(ctx, t.scratch.file()); err != nil {
		return err
	}
	if err := t.checkMajority(ctx, t.scratch.file()); err != nil {
		return err
	}
	return t.scratch.whileOpen(func() (bool, error) {
		err := t.checkSnapshot(ctx, t.scratch.file())
		return t.proof.Passed, err
	})
}

// fetch downloads the data part to the scratch directory, unless it was kept from its read-back.
func (t *testRestore) fetch(ctx context.Context, name string) error {
	if t.scratch.from != "" {
		return nil
	}
	t.options.Say("fetching %s", t.entry.Manifest.ID)
	plain, err := t.opened.Part(ctx, name)
	if err != nil {
		return err
	}
	part, _ := t.entry.Manifest.Part(name)
	return errors.Join(t.scratch.store(part, plain), plain.Close())
}

// fetchFailed records a damaged backup as a failure. It returns any other error, such as a target
// that is down.
func (t *testRestore) fetchFailed(ctx context.Context, err error) error {
	if ctx.Err() == nil && isDamage(err) {
		t.fail(ProofFetch, "why", err.Error())
		return nil
	}
	return err
}

// checkMajority compares the snapshot with the hash that the members agreed on. If a compaction came
// between the two, it relies on the snapshot's member having been among them.
func (t *testRestore) checkMajority(ctx context.Context, image string) error {
	c := t.entry.Manifest.Comparison
	if c == nil || !t.proof.Passed {
		return nil
	}
	if !c.HasMajority() {
		if len(c.Differing) > 0 {
			t.fail(ProofDisputed, "members", strings.Join(slices.Concat(c.Agreed, c.Differing), ", "))
		}
		return nil
	}
	h, err := datadir.HashRecords(ctx, image, c.Revision)
	if ctx.Err() != nil || isLocalError(err) {
		return cmp.Or(ctx.Err(), err)
	}
	args := []string{"members", strings.Join(c.Agreed, ", "), "revision", fmt.Sprint(c.Revision)}
	sameCompaction := !h.Compacted && h.CompactRevision == c.CompactRevision
	if err != nil || h.Damaged || sameCompaction && h.Sum != c.Hash {
		t.fail(ProofMinority, args...)
	} else {
		t.note(ProofMajority, args...)
	}
	return nil
}

// checkSnapshot runs all levels of `snapshot check`, up to starting etcd on the snapshot, which is
// restored in place and gone afterwards.
func (t *testRestore) checkSnapshot(ctx context.Context, image string) error {
	t.options.Say("checking the snapshot and starting etcd on it")
	part, _ := t.entry.Manifest.Part(SnapshotPart)
	r, err := datadir.Check(ctx, image, datadir.CheckOptions{Level: datadir.L4, Boot: boot.HashKV, SHA256: part.Plain.SHA256, Scratch: t.scratch.dir, ForRestore: true, Disposable: true,
		Decode: func(key, value []byte) (bool, error) {
			o, err := kube.Decode(string(key), value)
			return o.Encoding == kube.Encrypted, err
		}})
	if errors.Is(err, datadir.ErrNotRestored) && !isLocalError(err) {
		t.fail(ProofRestore, "why", err.Error())
	} else if err != nil {
		return err
	}
	t.proof.Duration = t.scratch.took + r.RestoreTime
	for _, level := range r.Levels {
		if level.State == datadir.LevelPassed && int(level.Level) == t.proof.Level+1 {
			t.proof.Level = int(level.Level)
		}
		if level.State != datadir.LevelFailed {
			continue
		}
		if len(level.Damage) == 0 {
			t.fail(ProofDamage, "rung", level.Level.String(), "what", level.Note)
		}
		for _, d := range level.Damage {
			t.fail(ProofDamage, "rung", level.Level.String(), "what", d.What)
		}
	}
	if r.HashKV != nil {
		t.note(ProofContent, "revision", fmt.Sprint(r.Revision), "keys", fmt.Sprint(r.Keys), "hash", fmt.Sprint(r.HashKV.Hash))
	}
	if r.Passed && r.Revision < t.entry.Manifest.Revision {
		t.fail(ProofRevision, "manifest", fmt.Sprint(t.entry.Manifest.Revision), "data", fmt.Sprint(r.Revision))
	}
	return nil
}

// checkBundle compares the bundle with all of the data. Anything missing fails the test, unless the
// manifest already lists it as missing.
func (t *testRestore) checkBundle(ctx context.Context, image string) error {
	if _, ok := t.entry.Manifest.Part(BundlePart); !ok {
		t.fail(ProofBundle, "code", bundle.MissingPlane, "what", "there is no bundle")
		return nil
	}
	b, err := readBundle(ctx, t.opened)
	if err != nil {
		return t.fetchFailed(ctx, err)
	}
	var reader sample.Reader
	err = datadir.Each(ctx, image, 0, func(kv *mvccpb.KeyValue) error { reader.Add(kv.Key, kv.Value); return ctx.Err() })
	if err != nil {
		if ctx.Err() != nil || isLocalError(err) {
			return err
		}
		t.fail(ProofDamage, "rung", "bundle", "what", "cannot read the data to compare it with the bundle: "+err.Error())
		return nil
	}
	d := reader.Data()
	if want := t.entry.Manifest.Cluster.KubeSystemUID; want != "" && d.KubeSystemUID != want {
		t.fail(ProofCluster, "manifest", want, "data", d.KubeSystemUID)
	}
	knownMissing := map[string]bool{}
	for _, n := range t.entry.Manifest.Missing {
		knownMissing[noteKey(n.Code, n.Args)] = true
	}
	for _, n := range bundle.WithoutAbsent(bundle.Check(b, d, typed.LegacyToken), configuredAbsent(b)) {
		if !knownMissing[noteKey(n.Code, n.Args)] {
			t.fail(ProofBundle, "code", n.Code, "what", noteKey(n.Code, n.Args))
		}
	}
	return nil
}

func configuredAbsent(b bundle.Bundle) []string {
	cfg, err := config.Parse("salvor.yaml", b.Config)
	if err != nil || cfg.Backup == nil {
		return nil
	}
	return cfg.Backup.Absent
}

// noteKey identifies a note by its code and by what it is about, ignoring the cause.
func noteKey(code string, args map[string]string) string {
	return strings.TrimSpace(code + " " + args["host"] + args["path"] + args["provider"] + args["key"] + args["where"])
}

func (t *testRestore) targetsUsed() string {
	if t.scratch.from != "" {
		return t.scratch.from
	}
	var names []string
	for _, f := range t.opened.Fetched() {
		if f.Bytes > 0 {
			names = append(names, f.Target)
		}
	}
	return strings.Join(names, ",")
}
