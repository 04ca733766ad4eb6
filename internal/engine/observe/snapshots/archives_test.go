package snapshots_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/test/wait"
)

// sh runs a shell command in a directory.
func sh(t *testing.T, dir, line string) {
	t.Helper()
	c := exec.Command("sh", "-ec", line)
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// TestIntegrationArchivedSnapshots checks that a snapshot in an archive is chosen instead of an older one, and
// that the plain copy which a recovery extracts then takes its place.
func TestIntegrationArchivedSnapshots(t *testing.T) {
	t.Parallel()
	s := newSnapshotSource(t)
	s.save("old/old.db", 48*time.Hour)
	s.save("new/snap.db", time.Hour)
	s.stop()
	if err := os.Rename(s.cfg.Members[0].DataDir, filepath.Join(s.dir, "new", "data")); err != nil {
		t.Fatal(err)
	}
	sh(t, s.dir, "rm -f new/data/member/wal/*.tmp; find new/data -exec touch -r new/snap.db {} +")
	s.addLocation("b")
	look := func() cluster.Facts {
		h, _ := s.facts(20 * time.Second)
		return cluster.Facts{At: time.Now(), Config: s.cfg, Hosts: []cluster.HostFacts{h}}
	}
	for _, x := range []struct{ program, pack, kind string }{
		{"gzip", "gzip -k snap.db && mv snap.db.gz ../b", "gzip"},
		{"gzip", "gzip -c snap.db >'../b/its a snapshot' && touch -r snap.db '../b/its a snapshot'", "gzip"},
		{"zstd", "zstd -q snap.db -o ../b/snap.db.zst", "zstd"},
		{"xz", "xz -1 -k snap.db && mv snap.db.xz ../b", "xz"},
		{"bzip2", "bzip2 -k snap.db && mv snap.db.bz2 ../b", "bzip2"},
		{"lz4", "lz4 -q snap.db ../b/snap.db.lz4", "lz4"},
		{"base64", "base64 snap.db | sed 's/$/\\r/' >../b/snap.b64 && touch -r snap.db ../b/snap.b64", "base64"},
		{"zip", "zip -q ../b/snap.zip ca.crt snap.db", "zip"},
		{"tar", "tar -cf ../b/backup.tar ca.crt snap.db", "tar"},
		{"tar", "tar -czf ../b/backup.tgz ca.crt snap.db", "gzip + tar"},
		{"xz", "tar -cJf ../b/backup.tar.xz ca.crt snap.db", "xz + tar"},
		{"bzip2", "tar -cjf ../b/backup ca.crt snap.db", "bzip2 + tar"},
		{"tar", "tar -cf ../b/several.tar -C ../old old.db -C ../new snap.db", "tar"},
		{"tar", "tar -czf ../b/data.tgz data", "gzip + tar"},
	} {
		if _, err := exec.LookPath(x.program); err != nil {
			t.Logf("%s is not installed here: %s is not tried", x.program, x.kind)
			continue
		}
		sh(t, s.dir, "rm -rf b; mkdir b; cp -p old/old.db b; echo x >new/ca.crt; cd new; "+x.pack)
		f := look()
		packed, ok := diagnose.Diagnose(f).Chosen()
		i := slices.IndexFunc(f.Hosts[0].Snapshots, func(o cluster.SnapshotFacts) bool { return o.Path == packed.Path })
		if !ok || i < 0 || f.Hosts[0].Snapshots[i].Packed != x.kind {
			t.Errorf("%s: chose %q of %+v", x.pack, packed.ID, f.Hosts[0].Snapshots)
			continue
		}
		plain, err := local.Snapshots(s.cfg, packed.Host).Extract(t.Context(), packed.Path, filepath.Join(s.dir, "b", "case"))
		c, _ := diagnose.Diagnose(look()).Chosen()
		if err != nil || c.Path != plain.Path || c.Revision.Value != packed.Revision.Value || c.At.After(time.Now().Add(-time.Minute)) {
			t.Errorf("%s: extracted %+v, %v, and then chose %q of %s", x.pack, plain, err, c.ID, c.At)
		}
	}
}

// TestIntegrationArchiveIsExtractedOnce puts a script in the place of lz4, which counts its runs.
func TestIntegrationArchiveIsExtractedOnce(t *testing.T) {
	s := newSnapshotSource(t)
	s.save("first.db", time.Hour)
	s.stop()
	s.addLocation("b")
	sh(t, s.dir, `mkdir -p b bin; : >runs; printf '#!/bin/sh\necho >>%s/runs; tail -c +5\n' "$PWD" >bin/lz4; chmod +x bin/lz4
		rm -r `+s.cfg.Members[0].DataDir+`; { printf '\004"M\030'; cat first.db; } >b/snap.db.lz4`)
	t.Setenv("PATH", filepath.Join(s.dir, "bin")+":"+os.Getenv("PATH"))
	archive := filepath.Join(s.dir, "b", "snap.db.lz4")
	wait.For(t, "the archive's time to be in the past", func() bool {
		id, err := durable.Identify(archive)
		return err == nil && id.Settled(time.Now().UnixNano())
	})
	s.facts(wait.StallLimit)
	for i, want := range []string{"", "\n"} { // the first extraction uses up the diagnosis's copy
		sh(t, s.dir, ": >runs")
		plain, err := local.Snapshots(s.cfg, s.cfg.Hosts[0].Name).Extract(t.Context(), archive, filepath.Join(s.dir, "case"))
		if runs, _ := os.ReadFile(filepath.Join(s.dir, "runs")); err != nil || string(runs) != want {
			t.Fatalf("extraction %d: got %v after %d runs of lz4, want %d", i, err, len(runs), len(want))
		}
		sh(t, s.dir, "cmp first.db "+plain.Path)
	}
}

// TestIntegrationUnreadableArchives checks that an older snapshot is chosen if a newer archive is damaged, but
// not if that may be intact.
func TestIntegrationUnreadableArchives(t *testing.T) {
	t.Parallel()
	fill, look := lostWithTwoSnapshots(t)
	for line, choosesOlder := range map[string]bool{
		"gzip -c snap.db | head -c 500 >b/snap.gz":   true,
		"gzip -c snap.db | head -c -1 >b/snap.gz":    true,
		"echo Salted__12345678 >b/snap.enc":          false,
		`printf '7z\274\257\047\034' >b/snapshot.7z`: false,
	} {
		fill(line)
		d, all := look()
		if _, ok := d.Chosen(); ok != choosesOlder || len(all) != 2 || (all[0].Trailer == cluster.TrailerWrong) != choosesOlder {
			t.Errorf("%s: chose a source: %t, found %+v", line, ok, all)
		}
	}
}

// TestIntegrationIrrelevantArchivesAreIgnored checks that an archive does not block a recovery if it contains no
// snapshot, or one that is also present unpacked.
func TestIntegrationIrrelevantArchivesAreIgnored(t *testing.T) {
	t.Parallel()
	s := newSnapshotSource(t)
	s.save("b/snap.db", time.Hour)
	s.stop()
	if err := os.RemoveAll(s.cfg.Members[0].DataDir); err != nil {
		t.Fatal(err)
	}
	s.addLocation("b")
	sh(t, filepath.Join(s.dir, "b"), "gzip -nc snap.db >copy.gz; echo x >ca.crt; tar -czf pki.tgz ca.crt; gzip -nc ca.crt >ca.gz; printf 'age-encryption.org/v1\n' >pki.tar.age")
	h, got := s.facts(20 * time.Second)
	c, ok := diagnose.Diagnose(cluster.Facts{At: time.Now(), Config: s.cfg, Hosts: []cluster.HostFacts{h}}).Chosen()
	if !ok || filepath.Base(c.Path) != "snap.db" || len(got) != 1 {
		t.Errorf("chose %q and reported %+v, want only snap.db", c.ID, got)
	}
}
