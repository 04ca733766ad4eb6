package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
)

// TestWitnesses: all disks are lost, and only its container still knows of what was rolled
// out after the backup. It is named before the consent, and after the restore has ended it.
func TestWitnesses(t *testing.T) {
	b := cleanLab(t)
	b.workload()
	key := b.backedUp()
	b.kubectl("run late --image " + build.WebImage())
	b.kubectl("wait pod/late --for=condition=Ready --timeout=6m")
	b.loses(b.planes()...)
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
	b.sees("all-lost")
	names("snapshot", "diff", "vault:newest", "containers", "--identity", key)
	names("recover", "--identity", key) // nobody agrees
	b.recover("--identity", key)
	b.nodesReady()
	name := filepath.Base(b.caseDir())
	names("report", name)
	names("snapshot", "diff", "-o", "csv", "vault:newest", "containers:"+name, "--identity", key)
	if out := b.run("salvor", "report", name); !strings.Contains(out, "are not in this data (1 of 1)") || !strings.Contains(out, "diff -o csv vault:") {
		t.Errorf("the report names other pods too, or not the backup to compare with:\n%s", out)
	}
}
