package objects_test

import (
	"os"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

func TestParsePrefersAnExistingPathToANameFromADiagnosis(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"disks", "copy:a:b", "live"} {
		if err := os.Mkdir(name, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]cluster.SourceKind{
		"disks":    cluster.SourceFile,
		"copy:a:b": cluster.SourceFile,
		"copy:a:c": cluster.SourceCopy,
		"live":     cluster.SourceLive,
	} {
		if got := objects.Parse(name).Kind; got != want {
			t.Errorf("%s: got kind %q, want %q", name, got, want)
		}
	}
}
