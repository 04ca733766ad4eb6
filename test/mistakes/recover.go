package mistakes

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/test/wait"
)

// maxCommands is how many commands a recovery may take, not counting the diagnoses that print them.
const maxCommands = 3

// recoverCluster runs the commands that Salvor prints, and checks the result against the ledger.
func (t *trial) recoverCluster() {
	available := t.ledger.available(t.site.Shell)
	next := t.diagnose()
	for n := 0; next != ""; n++ {
		if n == maxCommands {
			t.Fatalf("not recovered after %d commands; the next would be `%s`", n, next)
		}
		if next = t.run(next); next == "" {
			next = t.diagnose()
		}
	}
	result := t.agreed()
	for place, writes := range available {
		if len(writes) > len(result) {
			t.Errorf("the cluster has %d acknowledged writes, but %s had %d; missing: %v", len(result), place, len(writes), writes.without(result))
		}
	}
}

// diagnose returns the next command, or "" if Salvor finds the cluster healthy. It
// diagnoses again for as long as Salvor's advice is to wait.
func (t *trial) diagnose() (next string) {
	wait.For(t, "the API servers to reconnect", func() (settled bool) {
		next, settled = t.diagnoseOnce()
		return settled
	})
	return next
}

func (t *trial) diagnoseOnce() (next string, settled bool) {
	out, stderr, code := t.site.Salvor("diagnose", "-o", "json")
	var d diagnosis
	if err := json.Unmarshal([]byte(out), &d); err != nil {
		t.Fatalf("diagnose: exit %d: %v\n%s", code, err, stderr)
	}
	t.Logf("diagnosis: %s, next `%s`, %v", d.Scenario, d.Next, d.Findings)
	if d.Scenario == "healthy" {
		return "", true
	}
	if d.Next == "" {
		t.Fatal("the cluster is not healthy, and there is no next command")
	}
	return d.Next, !d.advisesWaiting()
}

// diagnosis is what the operator needs of `salvor diagnose -o json`.
type diagnosis struct {
	Scenario, Next string
	Findings       []struct{ Code, Subject string }
	Allowed        []action
}

type action struct{ Action string }

func (d diagnosis) advisesWaiting() bool {
	return slices.Contains(d.Allowed, action{"wait-for-reconnect"})
}

var (
	hintedCommand = regexp.MustCompile("→ .*?`(salvor [^`]+)`")
	readOnly      = regexp.MustCompile(`^salvor (diagnose$|explain|cluster verify)`)
	reportPath    = regexp.MustCompile(`\S+/report\.md`)
)

// run runs a printed command and approves its plan. If it fails, run returns the command
// that its error message suggests, unless that command is read-only.
func (t *trial) run(command string) (hint string) {
	args := arguments(command)
	if args[0] == "recover" || args[0] == "restore" {
		args = append(args, "--accept-loss", "unknown")
	}
	before := t.ledger.available(t.site.Shell)
	out, stderr, code := t.site.Salvor(args...)
	t.Logf("$ %s: exit %d\n%s%s", command, code, out, stderr)
	if report := reportPath.FindString(out); code == 0 && report != "" {
		p := t.readPlan(filepath.Dir(report))
		t.checkLoss(p.Loss, before)
	}
	if m := hintedCommand.FindStringSubmatch(stderr); code != 0 && m != nil && !readOnly.MatchString(m[1]) {
		return m[1]
	}
	return ""
}

// arguments returns the arguments of a printed command. It replaces `case plan` with `recover`, which
// is the same plan with its approval.
func arguments(command string) []string {
	return strings.Fields(strings.Replace(command, "salvor case plan", "salvor recover", 1))[1:]
}

// recoveryPlan is what the checks need of a case's plan.json.
type recoveryPlan struct {
	Loss loss
}

type loss struct {
	Revisions struct {
		OK    bool
		Value int64
	}
	SeparateWrites int64 `json:"separate"`
	Proven         bool
}

func (t *trial) readPlan(caseDir string) (p recoveryPlan) {
	data, err := os.ReadFile(filepath.Join(caseDir, "plan.json"))
	if err == nil {
		err = json.Unmarshal(data, &p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// checkLoss compares what a plan said about loss with the writes that were left before it ran.
func (t *trial) checkLoss(l loss, before map[string]writes) {
	existed := writes{}
	for _, w := range before {
		maps.Copy(existed, w)
	}
	lost := existed.without(t.agreed())
	if l.Proven && l.Revisions.OK && int64(len(lost)) > l.Revisions.Value+l.SeparateWrites {
		t.Errorf("the plan called a loss of %d revisions proven, but these writes are lost: %v", l.Revisions.Value, lost)
	}
}

// agreed returns the writes that the cluster serves. All members must serve the same.
func (t *trial) agreed() (result writes) {
	for m := range Members {
		served, err := t.ledger.served(t.site, m)
		if err != nil {
			t.Fatalf("member %d does not serve: %v", m, err)
		}
		if m > 0 && !maps.Equal(served, result) {
			t.Fatalf("members %d and %d differ in the writes %v", m-1, m, slices.Concat(served.without(result), result.without(served)))
		}
		result = served
	}
	return result
}
