package fetch

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// The newest proven backup is chosen. A backup with more data is pointed out, whether it is
// unproven or was taken after a clock was set back.
func TestNoteHigherRevision(t *testing.T) {
	of := func(id, etcd string, revision int64, proven bool) backup.Candidate {
		c := backup.Candidate{ID: id, Cluster: catalog.Cluster{ID: etcd}, Revision: revision, Here: []string{"disk"}}
		if proven {
			c.Proven = &catalog.Proof{}
		}
		return c
	}
	failed := of("failed", "e1", 99, false)
	failed.Failed = true
	chosen := of("chosen", "e1", 10, true)
	for name, k := range map[string]struct {
		others []backup.Candidate
		want   string
	}{
		"none has more data": {[]backup.Candidate{of("old", "e1", 9, true), of("same", "e1", 10, false), failed, of("other", "e2", 50, true)}, ""},
		"unproven":           {[]backup.Candidate{of("new", "e1", 12, false), of("newer", "e1", 15, false)}, "backup newer has more data (revision 15 instead of 10) but has not passed a test restore"},
		"clock":              {[]backup.Candidate{of("late", "e1", 12, true)}, "a clock was set back"},
	} {
		said := ""
		out := progress.Reporter{Write: func(format string, args ...any) { said += fmt.Sprintf(format, args...) }}
		noteHigherRevision(out, chosen, append([]backup.Candidate{chosen}, k.others...))
		if (k.want == "") != (said == "") || !strings.Contains(said, k.want) {
			t.Errorf("%s: got %q, want %q", name, said, k.want)
		}
	}
}
