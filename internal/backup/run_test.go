package backup

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

func TestOnlyReadErrorsAreBlamedOnTheSource(t *testing.T) {
	errMember := errors.New("the member is gone")
	for _, c := range []struct {
		name         string
		snapshot     io.Reader
		want         error
		sourceFailed bool
	}{
		{"the vault fails while data remains", strings.NewReader("snapshot"), target.ErrFull, false},
		{"the member fails", iotest.ErrReader(errMember), errMember, true},
	} {
		_, sourceFailed, err := pipeSnapshot(c.snapshot, func(r io.Reader) error {
			if _, err := r.Read(make([]byte, 1)); err != nil {
				return fmt.Errorf("store: %w", err)
			}
			return target.ErrFull
		})
		if !errors.Is(err, c.want) || sourceFailed != c.sourceFailed {
			t.Errorf("%s: got %v, %v; want %v, %v", c.name, sourceFailed, err, c.sourceFailed, c.want)
		}
	}
}

func TestDamagedSnapshotIsBlamedOnTheSource(t *testing.T) {
	v, err := Open(&cluster.Vault{Plain: true, SigningKey: newSigningKey(t), Targets: []cluster.VaultTarget{{Name: "a", Dir: t.TempDir()}}}, Options{Write: true})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	prepared(t, v)
	b, err := v.Begin(t.Context(), catalog.Cluster{Name: "c"}, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Abandon(t.Context())
	damaged := strings.NewReader(strings.Repeat("x", 4096+32))
	_, sourceFailed, err := pipeSnapshot(damaged, func(r io.Reader) error {
		_, err := storeAndIndex(t.Context(), b, r)
		return err
	})
	if !errors.Is(err, vault.ErrTrailer) || !sourceFailed {
		t.Errorf("got %v, source failed: %t; want a wrong trailer, so that the next member is tried", err, sourceFailed)
	}
}

func newSigningKey(t *testing.T) string {
	t.Helper()
	path := t.TempDir() + "/sign"
	if _, _, err := SigningKey(path); err != nil {
		t.Fatal(err)
	}
	return path
}
