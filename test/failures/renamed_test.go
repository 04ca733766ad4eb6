package failures

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// A db and a WAL that were renamed inside the data dir are reported, but etcd's own temporary files
// are not.
func TestIntegrationRenamedInTheDataDir(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 3)
	l.kill("m1", "m2", "m3")
	m1, m2 := l.member("m1"), l.member("m2")
	db, err := os.ReadFile(m1.DB())
	l.must(err)
	for _, name := range []string{"db.tmp.123", "0000000000000001.snap.db", "tmp456"} {
		l.must(os.WriteFile(filepath.Join(filepath.Dir(m1.DB()), name), db, 0o600))
	}
	l.must(os.Rename(m1.DB(), m1.DB()+".bak"))
	l.must(os.Rename(m2.WAL(), m2.WAL()+".bak"))
	d := l.diagnose()
	var files []selection.Candidate
	for _, c := range d.Candidates {
		if c.Kind == selection.FromSnapshot {
			files = append(files, c)
		}
	}
	if len(files) != 1 || files[0].Path != m1.DB()+".bak" || !strings.Contains(files[0].Why.String(), m1.DB()) {
		t.Errorf("got %+v, want only db.bak, with its original path", files)
	}
	said := ""
	for _, f := range d.Findings {
		said += f.Text.String()
	}
	if !strings.Contains(said, m2.WAL()+".bak") {
		t.Errorf("no finding mentions wal.bak: %s", said)
	}
}
