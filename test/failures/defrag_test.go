package failures

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// A running defragmentation is reported as such and does not lead to a recovery. The finding
// disappears when it is over.
func TestIntegrationDefragmentation(t *testing.T) {
	l := newLab(t).up()
	value := strings.Repeat("x", 1<<20)
	for i := range 40 {
		cmd := exec.Command(etcds.Program(t, etcds.V3_7, "etcdctl"), "--endpoints="+l.member("m1").ClientURLs[0], "put", "big-"+string(rune('a'+i)))
		cmd.Stdin = strings.NewReader(value)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	done := make(chan struct{})
	go func() { // defragment repeatedly until a diagnosis has seen it
		for seen := false; !seen; {
			_, _ = l.ctl("m2", "defrag", "--command-timeout=30s")
			select {
			case <-done:
				seen = true
			default:
			}
		}
		done <- struct{}{}
	}()
	facts, ok := cluster.Facts{}, false
	for range wait.Attempts() {
		if ok {
			break
		}
		facts = l.facts()
		ok = hasFinding(diagnose.Diagnose(facts), rules.Defragmenting)
	}
	done <- struct{}{}
	<-done
	if !ok {
		t.Fatal("no diagnosis detected the repeated defragmentation")
	}
	d := diagnose.Diagnose(facts)
	for _, f := range d.Findings {
		if f.Code == rules.Defragmenting && (f.Subject != "m2" || f.Confidence != rules.Certain) {
			t.Errorf("%+v", f)
		}
	}
	if d.Next == "salvor recover" {
		t.Errorf("%s: a recovery is recommended for a defragmentation", d.Scenario)
	}
	l.keep(rules.Defragmenting, causeOf(d), facts)
	if d = l.diagnose(); hasFinding(d, rules.Defragmenting) {
		t.Errorf("still reported after the defragmentation: %v", codesOf(d))
	}
}
