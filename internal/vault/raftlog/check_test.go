package raftlog

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// mergedLog has the entries 1 to 30 in three blocks of one segment, and 31 to 40 in another.
func mergedLog(t *testing.T) (s testStore, path string) {
	s = newTestStore(t, 1)
	s.ship(0, "secret", 1, 10, 20, 30, 40)
	s.merge()
	s.assertSegments("1:1-30 0:31-40")
	return s, filepath.Join(s.dirs[0], s.list()[0].Key)
}

// blockAt returns the offset of the nth block, counting from 0.
func blockAt(b []byte, n int) int {
	rest := b
	for range n {
		rest = nextBlock(rest)
	}
	return len(b) - len(rest)
}

func rewrite(path string, change func([]byte) []byte) {
	must(0, os.WriteFile(path, change(must(os.ReadFile(path))), 0o600))
}

func flipInBlock(n, offset int) func([]byte) []byte {
	return func(b []byte) []byte {
		b[blockAt(b, n)+offset] ^= 0x40
		return b
	}
}

func TestDamageAffectsOnlyItsBlock(t *testing.T) {
	for name, change := range map[string]func([]byte) []byte{
		"length":          flipInBlock(1, 1),
		"start of header": flipInBlock(1, 4),
		"signature":       flipInBlock(1, 90),
		"entries":         flipInBlock(2, -1),
		"cut out":         func(b []byte) []byte { return slices.Delete(b, blockAt(b, 1), blockAt(b, 2)) },
	} {
		t.Run(name, func(t *testing.T) {
			s, path := mergedLog(t)
			rewrite(path, change)
			listed := s.list()
			must(0, s.read(listed, 1, 10))
			must(0, s.read(listed, 21, 40))
			if e, ok := errors.AsType[*EntryError](s.read(listed, 1, 40)); !ok || e.Index != 11 || !errors.Is(e, ErrBad) {
				t.Errorf("got %v, want entry 11 damaged", e)
			}
			s.assertSegments("1:1-10 1:21-30 0:31-40")
			must(s.Headers(t.Context(), s.list()[1]))
			s.merge() // it must neither fail on the damaged object nor remove it
			must(0, s.read(s.list(), 21, 40))
		})
	}
}

// failingReads is a target that lists its objects but cannot read them.
type failingReads struct{ target.Target }

func (failingReads) Get(context.Context, string, int64, int64) (io.ReadCloser, error) {
	return nil, errors.New("input/output error")
}

func TestCheck(t *testing.T) {
	sealFor := func(s testStore, fingerprint string) {
		other := must(age.GenerateX25519Identity())
		s.Encrypter = must(crypt.NewEncrypter([]crypt.Recipient{{Recipient: other.Recipient(), Fingerprint: fingerprint}}))
	}
	for name, c := range map[string]struct {
		change func(s testStore, merged string, keys *Keys)
		want   []Fault
	}{
		"intact": {func(testStore, string, *Keys) {}, nil},
		"a flipped bit": {func(_ testStore, merged string, _ *Keys) { rewrite(merged, flipInBlock(2, -1)) },
			[]Fault{{Span: Span{11, 20}, Kind: Lost}}},
		"truncated": {func(_ testStore, merged string, _ *Keys) {
			rewrite(merged, func(b []byte) []byte { return b[:blockAt(b, 1)+9] })
		}, []Fault{{Span: Span{11, 30}, Kind: Lost}}},
		"zeroed": {func(_ testStore, merged string, _ *Keys) {
			rewrite(merged, func(b []byte) []byte { return bytes.Repeat([]byte{0}, len(b)) })
		}, []Fault{{Span: Span{5, 30}, Kind: Lost}}},
		"deleted": {func(_ testStore, merged string, _ *Keys) { must(0, os.Remove(merged)) },
			[]Fault{{Span: Span{5, 30}, Kind: Lost}}},
		"damaged and shipped again": {func(s testStore, merged string, _ *Keys) {
			rewrite(merged, flipInBlock(2, -1))
			s.ship(0, "secret", 11, 21)
		}, nil},
		"never shipped": {func(s testStore, _ string, _ *Keys) {
			must(s.Put(t.Context(), s.Targets[0], Header{Timeline: first, Gap: "purged", Marks: []Mark{{Index: 50, At: time.Now()}}}, []Entry{entry("secret", 50)}))
		}, []Fault{{Span: Span{41, 49}, Kind: NotShipped}}},
		"another history": {func(s testStore, _ string, _ *Keys) { s.ship(0, "other", 41, 50) },
			[]Fault{{Span: Span{40, 40}, Kind: Diverged}}},
		"another key": {func(s testStore, _ string, _ *Keys) { sealFor(s, "new"); s.ship(0, "secret", 41, 45, 50) },
			[]Fault{{Span: Span{41, 50}, Kind: WrongKey}}},
		"another recipient, without a private key": {func(s testStore, _ string, keys *Keys) {
			*keys = Keys{Recipients: []string{"new"}}
			sealFor(s, "new")
			s.ship(0, "secret", 41, 50)
		}, []Fault{{Span: Span{5, 40}, Kind: WrongKey}}},
		"read errors": {func(s testStore, _ string, _ *Keys) { s.Targets[0] = failingReads{s.Targets[0]} },
			[]Fault{{Span: Span{5, 40}, Kind: ReadFailed}}},
	} {
		t.Run(name, func(t *testing.T) {
			s, merged := mergedLog(t)
			keys := Keys{Decrypter: s.opener}
			c.change(s, merged, &keys)
			got := s.Check(t.Context(), s.Targets[0], s.list(), first, Span{5, s.list().Furthest().Last}, keys)
			if !slices.EqualFunc(got, c.want, func(a, b Fault) bool { return a.Span == b.Span && a.Kind == b.Kind && !a.Why.IsZero() }) {
				t.Errorf("got %#v, want %#v", got, c.want)
			}
		})
	}
}

func TestCheckFollowsAMergeOnItsOwnTarget(t *testing.T) {
	s := newTestStore(t, 2)
	s.ship(0, "secret", 1, 10, 20, 30)
	s.ship(1, "secret", 1, 30)
	listed := must(s.List(t.Context(), s.Targets[0]))
	must(0, s.Merge(t.Context(), listed))
	if faults := s.Check(t.Context(), s.Targets[0], listed, first, Span{1, 30}, Keys{}); len(faults) > 0 {
		t.Errorf("merged segments are reported: %v", faults)
	}
	must(0, deleteSegment(t.Context(), must(s.List(t.Context(), s.Targets[0]))[0]))
	if faults := s.Check(t.Context(), s.Targets[0], listed, first, Span{1, 30}, Keys{}); len(faults) != 1 {
		t.Errorf("got %v, want one fault, even though the other target has the entries", faults)
	}
}
