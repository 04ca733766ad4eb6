package datadir_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/datadir/boot"
)

// setValue changes one value in a db, as bit rot would, leaving all pages valid.
func setValue(t *testing.T, path, bucket, key, value string) {
	t.Helper()
	db := must(bolt.Open(path, 0o600, &bolt.Options{NoSync: true, NoFreelistSync: true}))(t)
	defer db.Close()
	if err := db.Update(func(tx *bolt.Tx) error { return tx.Bucket([]byte(bucket)).Put([]byte(key), []byte(value)) }); err != nil {
		t.Fatal(err)
	}
}

func (c crashed) withValue(t *testing.T, bucket, key, value string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "x.db")
	copyFile(t, dbOf(c.stopped), path)
	setValue(t, path, bucket, key, value)
	return path
}

func checkCopy(t *testing.T, path string, level datadir.Level, forRestore bool) datadir.CheckReport {
	t.Helper()
	return must(datadir.Check(t.Context(), path, datadir.CheckOptions{Level: level, Boot: boot.HashKV, SkipHashCheck: true, ForRestore: forRestore, Scratch: t.TempDir()}))(t)
}

const badMark = "\x00\x00\x00\x00\x00\x00\x00\x05x\x00\x00\x00\x00\x00\x00\x00\x00"

// startValues checks that values that crash etcd at startup are detected, and not carried into a
// restore.
func (c crashed) startValues(t *testing.T) {
	for _, x := range [][3]string{
		{"cluster", "clusterVersion", "3x7.0"},
		{"cluster", "clusterVersion", "3.7.1"},
		{"cluster", "downgrade", `{"enabled":true,"target-version":"3x6"}`},
		{"cluster", "downgrade", `["`},
		{"meta", "storageVersion", "2.7.0"},
		{"meta", "finishedCompactRev", badMark},
		{"meta", "scheduledCompactRev", "\x80" + strings.Replace(badMark[1:], "x", "_", 1)},
		{"meta", "scheduledCompactRev", "short"},
		{"meta", "consistent_index", "short"},
		{"meta", "term", "short"},
		{"meta", "confState", `X"voters":[1]}`},
		{"members", "8e9x", `{"id":1}`},
	} {
		path := c.withValue(t, x[0], x[1], x[2])
		r := checkCopy(t, path, datadir.L4, false)
		if d := r.Levels[3].Damage; failedLevels(r) != "L3" || len(d) != 1 || !strings.Contains(d[0].What, x[1]) {
			t.Errorf("%q: want L3 to name it, got %+v", x, r.Levels)
		} else if zh := d[0].WhatText.In(i18n.Chinese); strings.Contains(zh, "damaged") {
			t.Errorf("not in Chinese: %s", zh)
		}
		o := options(path, filepath.Join(t.TempDir(), "n"))
		o.SkipHashCheck = true
		must(datadir.Restore(t.Context(), o, nil))(t)
		if after := checkCopy(t, o.Members[0].Dir, datadir.L3, false); !after.Passed || after.Keys != r.Keys {
			t.Errorf("%q: want an intact restore with %d keys, got %+v", x, r.Keys, after)
		}
	}
	if r := checkCopy(t, c.withValue(t, "meta", "finishedCompactRev", badMark), datadir.L4, true); !r.Passed || r.HashKV == nil {
		t.Errorf("want etcd to serve what is restored from a damaged mark, got %+v", r.Levels)
	}
	if r := checkCopy(t, c.withValue(t, "auth", "authRevision", "short"), datadir.L4, true); failedLevels(r) != "L3" {
		t.Errorf("want L3 to fail for what a restore carries over, got %+v", r.Levels)
	}
}

// newerEtcd checks that a future etcd version fails the check without being reported as damage.
func (c crashed) newerEtcd(t *testing.T) {
	for _, x := range [][3]string{{"cluster", "clusterVersion", "9.7.0"}, {"meta", "storageVersion", "3.19.0"}} {
		path := c.withValue(t, x[0], x[1], x[2])
		r := checkCopy(t, path, datadir.L3, false)
		l3 := r.Levels[3]
		if r.Passed || failedLevels(r) != "L3" || r.Damaged() || !strings.Contains(l3.Note, fmt.Sprintf("%s is %s", x[1], x[2])) {
			t.Errorf("%q: want L3 to fail without damage, got %+v", x, r.Levels)
		}
		if zh := l3.NoteText.In(i18n.Chinese); strings.Contains(zh, "newer") {
			t.Errorf("not in Chinese: %s", zh)
		}
		if r := checkCopy(t, path, datadir.L3, true); !r.Passed {
			t.Errorf("%q: want it to pass for a restore, got %+v", x, r.Levels)
		}
	}
}

// salvageBadMark uses an alarm to force the replay through etcd's own store, which reads the
// compaction marks.
func (c crashed) salvageBadMark(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	copyTree(t, c.dir, dir)
	setValue(t, dbOf(dir), "meta", "finishedCompactRev", badMark)
	setValue(t, dbOf(dir), "alarm", "\x08\x01", "")
	out := filepath.Join(t.TempDir(), "out.db")
	must(datadir.Salvage(t.Context(), source(dir), out, nil))(t)
	if got := must(datadir.ContentOf(t.Context(), out, 0))(t); got != c.live {
		t.Errorf("salvaged %+v, want %+v", got, c.live)
	}
}
