package datadir_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/datadir/boot"
)

// failedLevels returns the names of the levels that failed.
func failedLevels(r datadir.CheckReport) string {
	var names []string
	for _, x := range r.Levels {
		if x.State == datadir.LevelFailed {
			names = append(names, x.Name)
		}
	}
	return strings.Join(names, " ")
}

// check runs Check with a decoder for the workload, whose values under /registry start with a number.
func check(t *testing.T, path string, level datadir.Level) datadir.CheckReport {
	t.Helper()
	return must(datadir.Check(t.Context(), path, datadir.CheckOptions{
		Level: level, Boot: boot.HashKV, Scratch: t.TempDir(),
		Decode: func(key, value []byte) (bool, error) {
			if strings.HasPrefix(string(key), "/registry/") && (len(value) == 0 || value[0] < '0' || value[0] > '9') {
				return false, errors.New(string(key) + " holds no number")
			}
			return false, nil
		},
	}))(t)
}

// findInUsedPage returns an offset of text in a page that is in use. The first match may be in a
// freed page.
func (c crashed) findInUsedPage(t *testing.T, whole []byte, text string) int {
	t.Helper()
	path := filepath.Join(t.TempDir(), "x")
	for at := 0; ; at++ {
		next := strings.Index(string(whole[at:]), text)
		if next < 0 {
			t.Fatalf("%q not found in any used page", text)
		}
		at += next
		b := slices.Clone(whole)
		b[at+1] ^= 1
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := datadir.HashKVOf(t.Context(), path, 0)
		if now := must(datadir.HashKVOf(t.Context(), c.saved, 0))(t); err != nil || s != now {
			return at
		}
	}
}

// checkLevels checks an intact snapshot, and then kinds of damage, including some that etcdutl's
// status misses.
func (c crashed) checkLevels(t *testing.T) {
	root := t.TempDir()
	before := treeState(t, filepath.Dir(c.saved))
	r := check(t, c.saved, datadir.L4)
	if failedLevels(r) != "" || len(r.Levels) != 5 || r.HashKV == nil || r.HashKV.Keys != r.Keys || r.Keys == 0 {
		t.Errorf("intact snapshot: got %+v, want all five levels to pass", r)
	}
	if diff := cmp.Diff(before, treeState(t, filepath.Dir(c.saved))); diff != "" {
		t.Errorf("the source changed: %s", diff)
	}
	whole := must(os.ReadFile(c.saved))(t)

	first := c.findInUsedPage(t, whole, " xxxxxxxx")
	for _, x := range []struct {
		name, fails, says string
		change            func(b []byte) []byte
	}{
		{"flipped in a value", "L1", "does not match", func(b []byte) []byte { b[first+50] ^= 1; return b }},
		{"flipped where the decoder looks", "L1 L3", "holds no number", func(b []byte) []byte {
			for at := first - 1; b[at] >= '0' && b[at] <= '9'; at-- {
				b[at] = 'Z'
			}
			return b
		}},
		{"cut in the middle", "L0", "truncated", func(b []byte) []byte { return b[:len(b)/2] }},
		{"without its trailer", "L1", "missing", func(b []byte) []byte { return b[:len(b)-32] }},
		{"second meta gone", "L1 L2", "meta page 1", func(b []byte) []byte { clear(b[4096:4200]); return b }},
		{"no db", "L0", "text", func([]byte) []byte { return []byte("hello\n") }},
	} {
		path := filepath.Join(root, "x")
		if err := os.WriteFile(path, x.change(slices.Clone(whole)), 0o600); err != nil {
			t.Fatal(err)
		}
		r := check(t, path, datadir.L4)
		said := ""
		for _, rung := range r.Levels {
			for _, d := range rung.Damage {
				said += d.What + "\n"
			}
		}
		if failedLevels(r) != x.fails || !strings.Contains(said, x.says) || r.Passed || len(r.Levels) != 5 {
			t.Errorf("%s: got failed levels %q and damage %q; want %q and %q", x.name, failedLevels(r), said, x.fails, x.says)
		}
	}
	other := must(datadir.Check(t.Context(), c.saved, datadir.CheckOptions{Level: datadir.L1, SHA256: strings.Repeat("0", 64)}))(t)
	if failedLevels(other) != "L1" {
		t.Errorf("unexpected checksum: got %+v, want L1 to fail", other)
	}
}
