package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
)

// TestWitnesses wipes all data dirs after a pod was created that is not in the backup. Salvor must
// find the pod by its running container, and list it both before the plan is approved and after
// the restore has terminated it.
func TestWitnesses(t *testing.T) {
	b := cleanLab(t)
	b.workload()
	key := b.makeBackup()
	b.kubectl("run late --image " + build.WebImage())
	b.kubectl("wait pod/late --for=condition=Ready --timeout=6m")
	b.wipeDataDirs(b.controlPlanes()...)
	names := func(args ...string) {
		t.Helper()
		out, said, _ := b.try("salvor", args...)
		for line := range strings.Lines(out + said) {
			if strings.Contains(line, "default/late") && strings.Contains(line, build.WebImage()) {
				t.Log(line)
				return
			}
		}
		t.Errorf("salvor %v does not name the pod with its image:\n%s%s", args, out, said)
	}
	b.awaitScenario("all-lost")
	names("snapshot", "diff", "vault:newest", "containers", "--identity", key)
	names("recover", "--identity", key) // without --yes, the plan is only shown
	b.recover("--identity", key)
	b.nodesReady()
	name := filepath.Base(b.caseDir())
	names("report", name)
	names("snapshot", "diff", "-o", "csv", "vault:newest", "containers:"+name, "--identity", key)
	if out := b.run("salvor", "report", name); !strings.Contains(out, "are not in this data (1 of 1)") || !strings.Contains(out, "diff -o csv vault:") {
		t.Errorf("want a report that lists one pod and the command to compare with the backup, got:\n%s", out)
	}
}
