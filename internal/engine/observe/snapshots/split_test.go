package snapshots_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// lostWithTwoSnapshots returns two functions. fill puts old.db in the location b, along with whatever a
// shell command makes of the newer snap.db. look runs a diagnosis.
func lostWithTwoSnapshots(t *testing.T) (fill func(line string), look func() (diagnose.Diagnosis, []cluster.SnapshotFacts)) {
	t.Helper()
	s := newSnapshotSource(t)
	s.save("old.db", 48*time.Hour)
	s.save("snap.db", time.Hour)
	s.stop()
	if err := os.RemoveAll(s.cfg.Members[0].DataDir); err != nil {
		t.Fatal(err)
	}
	s.addLocation("b")
	fill = func(line string) { sh(t, s.dir, "rm -rf b; mkdir b; cp -p old.db b; "+line) }
	return fill, func() (diagnose.Diagnosis, []cluster.SnapshotFacts) {
		h, _ := s.facts(time.Minute)
		return diagnose.Diagnose(cluster.Facts{At: time.Now(), Config: s.cfg, Hosts: []cluster.HostFacts{h}}), h.Snapshots
	}
}

// TestIntegrationSplitSnapshots checks that the pieces of a snapshot are reported as one, that no older snapshot is
// chosen instead, and that the suggested commands reassemble it.
func TestIntegrationSplitSnapshots(t *testing.T) {
	t.Parallel()
	fill, look := lostWithTwoSnapshots(t)
	for line, commands := range map[string]int{
		"split -b 9000 snap.db b/snap.db.":                            1,
		"split -b 600 snap.db 'b/its a snapshot.part-'":               1,
		"cd b; split -b 16384 ../snap.db":                             1,
		"split -d -b 1500 snap.db b/old.db_":                          1,
		"split -a 3 --numeric-suffixes=1 -b 16384 snap.db b/snap.db.": 1,
		"gzip -nc snap.db | split -b 300 - b/snap.db.gz.":             1,
	} {
		fill(line)
		for n := range commands {
			d, all := look()
			if c, ok := d.Chosen(); ok || len(all) != 2 || all[0].Unpack == "" || !strings.Contains(d.Allowed[0].Text.String(), all[0].Unpack) ||
				n == 0 && !strings.Contains(d.Summary.String(), "split into parts") {
				t.Fatalf("%s: chosen %q, %s, found %+v", line, c.ID, d.Summary, all)
			}
			sh(t, "/", all[0].Unpack)
		}
		d, all := look()
		if c, ok := d.Chosen(); !ok || filepath.Base(c.Path) == "old.db" || len(all) != 2 {
			t.Errorf("%s: after joining chosen is %q of %+v", line, c.ID, all)
		}
	}
	fill("for n in 00 01 02; do cp snap.db b/snap-$n; done")
	if d, all := look(); len(all) != 4 || d.Level.Data != diagnose.D2 {
		t.Errorf("whole snapshots with numbers: %s, %+v", d.Level, all)
	}
}

// TestIntegrationSnapshotsNamedPart checks that a complete *.part file is an ordinary snapshot. An incomplete one
// neither blocks a recovery nor causes a finding, because it may still be being written.
func TestIntegrationSnapshotsNamedPart(t *testing.T) {
	t.Parallel()
	fill, look := lostWithTwoSnapshots(t)
	fill("cp snap.db b/snap.db.part; echo x >b/notes.tar.part")
	d, all := look()
	if c, _ := d.Chosen(); filepath.Base(c.Path) != "snap.db.part" || c.Integrity != selection.Intact || len(all) != 2 {
		t.Errorf("a whole one: chosen %+v of %+v", c, all)
	}
	for _, line := range []string{"head -c 0 snap.db", "head -c 10000 snap.db", "head -c -32 snap.db", "gzip -c snap.db | head -c 500"} {
		fill(line + " >b/snap.db.part")
		d, _ := look()
		if c, _ := d.Chosen(); filepath.Base(c.Path) != "old.db" || len(d.Candidates) != 2 || d.Candidates[1].Why.Key != "candidate.unfinished" {
			t.Errorf("%s: %+v", line, d.Candidates)
		}
		for _, f := range d.Findings {
			if strings.HasSuffix(f.Subject, ".part") {
				t.Errorf("%s: %s", line, f.Text)
			}
		}
	}
}
