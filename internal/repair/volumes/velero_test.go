package volumes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/inventory/ingest"
)

// Velero has synced two backups from its bucket, the older one last.
func TestRestoresPicksTheBackupThatStartedLast(t *testing.T) {
	in := inventory.New()
	for _, b := range []struct{ name, started, synced string }{
		{"december", "2025-12-25T00:00:00Z", "2025-12-26T10:00:00Z"},
		{"november", "2025-11-28T00:00:00Z", "2025-12-26T10:00:05Z"},
	} {
		ingest.Add(in, "/registry/velero.io/backups/velero/"+b.name, fmt.Appendf(nil, `{"apiVersion":"velero.io/v1","kind":"Backup",
			"metadata":{"namespace":"velero","name":%q,"creationTimestamp":%q},
			"status":{"phase":"Completed","startTimestamp":%q}}`, b.name, b.synced, b.started))
		ingest.Add(in, "/registry/velero.io/podvolumebackups/velero/"+b.name, fmt.Appendf(nil, `{"apiVersion":"velero.io/v1","kind":"PodVolumeBackup",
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

func TestPredictRestore(t *testing.T) {
	for _, c := range []struct {
		name, backedUpPod, livePod, volumePhase, want string
	}{
		{"same pod", "shop/db-1", "db-1", "Bound", "velero.pod-exists"},
		{"same pod without its PVC", "shop/db-1", "db-1", "", "velero.pod-exists"},
		{"terminating pod", "shop/db-1", "db-1", "Bound", "refused"},
		{"terminating pod without its PVC", "shop/db-1", "db-1", "", "refused"},
		{"terminating pod of another name", "shop/db-1", "db-2", "Bound", OverwritesKey},
		{"replaced pod", "shop/db-1", "db-2", "Bound", OverwritesKey},
		{"snapshot", "", "db-2", "Bound", "velero.skips"},
		{"nothing left", "shop/db-1", "other", "", "velero.brings"},
		{"retained volume", "shop/db-1", "other", "Released", "velero.brings velero.released"},
	} {
		in := inventory.New()
		in.All = []inventory.Meta{{Ref: edit.Ref{Resource: "pods", Namespace: "shop", Name: c.livePod}}}
		in.All[0].Deleting = strings.HasPrefix(c.name, "terminating")
		in.Volumes = []inventory.Volume{{Claim: "shop/data", Phase: c.volumePhase}}
		if c.volumePhase == "Bound" {
			in.Claims["shop/data"] = inventory.Claim{}
		}
		var keys []string
		notes, err := predictRestore(in, "shop/data", []Copy{{By: "velero", Name: "b", pod: c.backedUpPod}}, "b")
		if err != nil {
			keys = append(keys, "refused")
		}
		for _, note := range notes {
			keys = append(keys, note.Key)
		}
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
