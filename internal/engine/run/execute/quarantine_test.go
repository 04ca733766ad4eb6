package execute

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

func (r realAPI) testAwaitQuarantine() {
	waves := []quarantine.Wave{quarantine.Evictions}
	held, lifted, hold := action.AwaitQuarantine{Waves: waves}, action.AwaitQuarantine{Waves: waves, Lifted: true}, action.EditObjects{Edits: quarantine.HoldEvictions("case", time.Now())}
	r.waitsFor(held, "is not enforced; check that the admission plugin")
	r.passes(lifted)
	r.do(hold)
	r.passes(held)
	r.waitsFor(lifted, "is still enforced")
	r.waitsFor(action.AwaitQuarantine{Waves: []quarantine.Wave{quarantine.Evictions, quarantine.Jobs}}, quarantine.Jobs.Name()+" is not enforced")
	r.do(action.Undo(hold)[0])
	r.passes(lifted)

	// A rejection by another policy does not count as a quarantine, and does not block lifting one.
	r.forbid(configMap("kube-system", quarantine.Evictions.Name()), "{}")
	r.waitsFor(held, "not here")
	r.passes(lifted)
	r.localNode().API = "https://" + r.closedPort()
	r.waitsFor(lifted, "connection refused")
}

func TestRecordPods(t *testing.T) {
	m := newTestHost(t, cluster.Node{CRI: filepath.Join(t.TempDir(), "none.sock")})
	a := action.RecordPods{UIDs: []string{"lost"}, Out: filepath.Join(m.env.CaseDir, "pods.json")}
	m.refuses(a, "get the version of the container runtime")
	m.is(a, action.No)
	m.runtime(sandbox{name: "shop/db", uid: "lost"}, sandbox{name: "shop/web"})
	m.passes(a)
	m.is(a, action.Yes)
	record, err := os.ReadFile(a.Out)
	if err != nil || !strings.Contains(string(record), "shop/db") || strings.Contains(string(record), "shop/web") {
		t.Errorf("recorded %s, %v; want one pod", record, err)
	}
	if info, err := os.Stat(a.Out); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v; want mode 0600", info, err)
	}
	m.runtime() // the kubelet has terminated the pods since
	m.passes(a)
	wantContent(t, a.Out, string(record))
}
