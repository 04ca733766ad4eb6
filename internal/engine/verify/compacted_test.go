package verify

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd"
)

// saveImage writes a snapshot of a member.
func (w *world) saveImage(m cluster.Member, path string) {
	w.Helper()
	c, err := etcd.Dial(w.Context(), m.ClientURLs, cluster.TLS{})
	if err != nil {
		w.Fatal(err)
	}
	defer c.Close()
	var image bytes.Buffer
	if _, _, err := c.StreamSnapshot(w.Context(), &image); err != nil {
		w.Fatal(err)
	}
	if err := os.WriteFile(path, image.Bytes(), 0o600); err != nil {
		w.Fatal(err)
	}
}

func TestCompactionDoesNotFailAGoodRecovery(t *testing.T) {
	w, image := recovered(t), filepath.Join(t.TempDir(), "image.db")
	w.saveImage(w.Plan.Config.Members[0], image)
	for name, c := range w.clients {
		id := plan.StepID("build-member@again-" + name)
		w.Plan.Steps = append(w.Plan.Steps, plan.Step{ID: id, Host: "h", Action: action.BuildMember{Member: name, Image: image}})
		w.setResult(id, nil)
		w.put(name, "/registry/0", "later")
		w.put(name, "/registry/new", "v")
		if _, err := c.Compact(t.Context(), 11, clientv3.WithCompactPhysical()); err != nil {
			t.Fatal(err)
		}
	}
	w.observe()
	v := Verify(t.Context(), w.Subject, time.Now())
	if c, _ := passedIn(v, "content"); !v.Passed || !strings.Contains(c.Text.String(), "8 keys") {
		t.Errorf("got %+v, want a pass with 8 compared keys", v.Checks)
	}
	w.saveImage(start(t, "empty"), image)
	w.wantFailure("content", casefile.Failed, "8 keys")
}
