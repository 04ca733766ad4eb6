package volumes

import (
	"fmt"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// Velero has synced two backups from its bucket, the older one last.
func TestRestoresPicksTheBackupThatStartedLast(t *testing.T) {
	in := inventory.New()
	for _, b := range []struct{ name, started, synced string }{
		{"december", "2025-12-25T00:00:00Z", "2025-12-26T10:00:00Z"},
		{"november", "2025-11-28T00:00:00Z", "2025-12-26T10:00:05Z"},
	} {
		in.Add("/registry/velero.io/backups/velero/"+b.name, fmt.Appendf(nil, `{"apiVersion":"velero.io/v1","kind":"Backup",
			"metadata":{"namespace":"velero","name":%q,"creationTimestamp":%q},
			"status":{"phase":"Completed","startTimestamp":%q}}`, b.name, b.synced, b.started))
		in.Add("/registry/velero.io/podvolumebackups/velero/"+b.name, fmt.Appendf(nil, `{"apiVersion":"velero.io/v1","kind":"PodVolumeBackup",
			"metadata":{"namespace":"velero","name":%[1]q,"creationTimestamp":%[2]q,"labels":{"velero.io/backup-name":%[1]q},"annotations":{"velero.io/pvc-name":"data"}},
			"spec":{"pod":{"namespace":"shop"}},"status":{"phase":"Completed"}}`, b.name, b.synced))
	}
	edits, _, err := Restores(in, []string{"shop"}, "", "case", false)
	if err != nil {
		t.Fatal(err)
	}
	if got := edit.Text(edits[0].Body, "spec", "backupName"); got != "december" {
		t.Errorf("restores from %s, want december", got)
	}
	if got, want := copiesOf(in)["shop/data"][0].At, time.Date(2025, 12, 25, 0, 0, 0, 0, time.UTC); !got.Equal(want) {
		t.Errorf("the newest copy is dated %s, want %s", got, want)
	}
}
