package snapshots_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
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

// TestIntegrationArchivedSnapshots checks that a snapshot in an archive is reported as such, that no older one is
// chosen instead, and that it is chosen after the suggested command has extracted it.
func TestIntegrationArchivedSnapshots(t *testing.T) {
	t.Parallel()
	s := newSnapshotSource(t)
	s.save("old/old.db", 48*time.Hour)
	s.save("new/snap.db", time.Hour)
	s.stop()
	if err := os.RemoveAll(s.cfg.Members[0].DataDir); err != nil {
		t.Fatal(err)
	}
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
	} {
		if _, err := exec.LookPath(x.program); err != nil {
			t.Logf("%s is not installed here: %s is not tried", x.program, x.kind)
			continue
		}
		sh(t, s.dir, "rm -rf b; mkdir b; cp -p old/old.db b; echo x >new/ca.crt; cd new; "+x.pack)
		f := look()
		d := diagnose.Diagnose(f)
		var found cluster.SnapshotFacts
		for _, o := range f.Hosts[0].Snapshots {
			if o.Packed != "" {
				found = o
			}
		}
		if c, ok := d.Chosen(); ok || found.Packed != x.kind || found.Unpack == "" || d.Level.Data != diagnose.DUnknown {
			t.Errorf("%s: chosen %q (%s), found as %+v", x.pack, c.ID, d.Level, found)
			continue
		}
		if advice := d.Allowed[0].Text.String(); !strings.Contains(advice, found.Unpack) {
			t.Errorf("%s: the first advice is %s", x.pack, advice)
		}
		sh(t, "/", found.Unpack)
		if _, err := os.Stat(found.Path); err != nil {
			t.Errorf("%s: after %s the packed file is gone", x.pack, found.Unpack)
		}
		c, ok := diagnose.Diagnose(look()).Chosen()
		if !ok || filepath.Base(c.Path) == "old.db" || c.At.After(time.Now().Add(-time.Minute)) {
			t.Errorf("%s: after %s chosen is %q of %s", x.pack, found.Unpack, c.ID, c.At)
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
