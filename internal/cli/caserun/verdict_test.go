package caserun

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// TestVerdictStatesTheLoss checks that the terminal does not refer to a section that only the report has.
func TestVerdictStatesTheLoss(t *testing.T) {
	for want, loss := range map[string]selection.Loss{
		"Recovered and verified.":                                     {Revisions: cluster.Is(int64(0)), Proven: true},
		"Recovered and verified. Acknowledged writes were lost.":      {Revisions: cluster.Is(int64(7))},
		"Recovered and verified. The amount of data lost is unknown.": {},
	} {
		dir, verdict := casefile.Directory{Dir: t.TempDir()}, casefile.Verdict{Passed: true}
		journal := `{"seq":1,"event":"` + string(casefile.EventBegan) + `"}` + "\n"
		var out strings.Builder
		if err := errors.Join(dir.Write(casefile.PlanFile, plan.Plan{Loss: loss}), dir.Write(casefile.VerdictFile, verdict),
			dir.WriteBytes(casefile.JournalFile, []byte(journal)),
			ShowVerdict(&console.UI{Out: &out, Lang: "en", Format: "text"}, dir, verdict)); err != nil {
			t.Fatal(err)
		}
		if want += "\n  " + dir.Path("report.md") + "\n"; !strings.HasSuffix(out.String(), want) {
			t.Errorf("got %q, want it to end in %q", out.String(), want)
		}
	}
}

func TestRenewalSaysHowToCopyTheKubeconfig(t *testing.T) {
	p := plan.Plan{Task: plan.TaskCertificates, Steps: plan.OneAfterAnother("cp-1", action.RenewCertificates{Files: []certs.Renewal{{Path: "/admin.conf"}}})}
	p.Config.Hosts = []cluster.Host{{Name: "cp-1", Via: cluster.ViaSSH, Address: "root@cp-1"}}
	p.Config.Kubernetes.Nodes = []cluster.Node{{Host: "cp-1", Kubeconfig: "/admin.conf"}}
	var out strings.Builder
	err := ShowRenewalFollowUp(&console.UI{Out: &out, Lang: "en", Format: "text"}, p)
	if want := "To copy it, run: scp root@cp-1:/admin.conf ~/.kube/config\n"; err != nil || !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, %v, want it to end in %q", out.String(), err, want)
	}
}
