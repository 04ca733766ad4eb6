package backup

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
)

// scratch is the temporary directory of a test restore.
type scratch struct {
	dir    string
	remove func() error
	// The other fields are set once the directory has the data part of a backup.
	sealed catalog.Digest
	from   string // the target that it was read back from
	took   time.Duration
}

// scratchBytes returns the space that the test restore of a part needs.
func scratchBytes(p catalog.Part) int64 {
	if p.Name == ObjectsPart {
		return 3 * p.Plain.Size // they may be loaded into a temporary etcd
	}
	return p.Plain.Size + diskspace.WALBytes
}

func newScratch(parent string, p catalog.Part) (*scratch, error) {
	dir, remove, err := durable.MakeTempDir(parent, "salvor-prove-") // first, because this removes leftovers
	if err != nil {
		return nil, err
	}
	s := &scratch{dir: dir, remove: remove}
	if err := diskspace.Check(parent, scratchBytes(p)); err != nil {
		s.close()
		return nil, i18n.Errorf("%w (choose another directory with --scratch, or backup.scratch in salvor.yaml)", err)
	}
	return s, nil
}

func (s *scratch) close() {
	if s != nil {
		_ = s.remove() // the next test restore removes any leftovers
	}
}

// whileOpen calls use, which may move or delete the data part, and then frees its space gradually.
func (s *scratch) whileOpen(use func() (passed bool, err error)) error {
	f, err := os.OpenFile(s.file(), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if passed, err := use(); err != nil || !passed {
		return err // an etcd that did not stop cleanly may still have the file mapped
	}
	diskspace.Release(f)
	return nil
}

// file returns the path of the data part.
func (s *scratch) file() string { return filepath.Join(s.dir, "snapshot.db") }

// store writes the data part. It is not synced, because nothing depends on it after a crash.
func (s *scratch) store(p catalog.Part, plain io.Reader) error {
	begin := time.Now()
	f, err := os.OpenFile(s.file(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(new(diskspace.Guard).Writer(f), struct{ io.Reader }{plain}, make([]byte, 1<<20))
	if err = errors.Join(err, f.Close()); err == nil {
		s.sealed, s.took = p.Sealed, time.Since(begin)
	}
	return err
}

// keepReadBack returns the Tee that decrypts a new backup for its test restore, or nil if none follows.
// It ignores errors: Prove then fetches the backup, and reports them.
func (j Job) keepReadBack() vault.Tee {
	keys, err := j.Vault.Identities()
	if j.ProveIn == "" || err != nil {
		return nil
	}
	return func(p catalog.Part, target string, sealed io.Reader) {
		if p.Name != SnapshotPart && p.Name != vault.ObjectsPart {
			return
		}
		plain, err := openReadBack(sealed, p, keys)
		if err != nil {
			return
		}
		defer plain.Close()
		s, err := newScratch(j.ProveIn, p)
		if err != nil || s.store(p, plain) != nil {
			s.close()
			return
		}
		s.from = target
		j.Vault.readBack.Swap(s).close()
	}
}

// openReadBack decrypts a part. It does not hash an encrypted snapshot: age authenticates what the target
// has returned, and the test restore compares the file with the manifest's digest.
func openReadBack(sealed io.Reader, p catalog.Part, keys []age.Identity) (io.ReadCloser, error) {
	if p.Name == SnapshotPart && slices.Contains(p.Encoding, "age") {
		return crypt.Unverified(sealed, p, keys)
	}
	return crypt.NewReader(sealed, p, keys)
}

// scratchFor returns the directory for a test restore: the one that already has the backup's data, or
// a new one.
func (v *Vault) scratchFor(p catalog.Part, o ProveOptions) (*scratch, error) {
	s := v.readBack.Swap(nil)
	if s != nil && s.sealed == p.Sealed && len(o.Targets) == 0 {
		return s, nil
	}
	s.close()
	return newScratch(o.Scratch, p)
}
