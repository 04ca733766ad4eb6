package protect

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/test/integration"
)

// TestIntegrationChartSetsWhatMustBeSurvived follows the value from helm to the agent's salvor.yaml.
func TestIntegrationChartSetsWhatMustBeSurvived(t *testing.T) {
	helm := filepath.Join(integration.Conda(t, "kubernetes-helm", build.HelmVersion), "helm")
	chart, err := filepath.Abs("../../../packaging/chart")
	must(t, err)
	pod := testPod(t)
	render := func(survives cluster.Disaster) (string, error) {
		cmd := exec.CommandContext(t.Context(), helm, "template", chart, "--show-only", "templates/agent.yaml", "--set",
			"image=salvor:test,targets={s3://bucket},s3.existingSecret=s3,recipient="+pod.Recipients[0]+",survives="+string(survives))
		cmd.Env = []string{"HOME=" + t.TempDir()}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for _, want := range []cluster.Disaster{"", cluster.AllNodes, cluster.OneNode, cluster.EtcdFileSystems, cluster.DamagedData} {
		out, err := render(want)
		if err != nil {
			t.Fatalf("survives=%s: %v\n%s", want, err, out)
		}
		pod.Survives = ""
		if flag := regexp.MustCompile(`"--survives=(.*)"`).FindStringSubmatch(out); flag != nil {
			pod.Survives = cluster.Disaster(flag[1])
		}
		files, err := pod.files(seenFrom(t, 0))
		must(t, err)
		last := files[len(files)-1]
		cfg, err := config.Parse(last.Path, last.Data)
		must(t, err)
		if got := cfg.Vault.Objectives.Survives; got != want {
			t.Errorf("got vault.objectives.survives %q, want %q", got, want)
		}
	}
	if out, err := render("nothing"); err == nil || !strings.Contains(out, "survives") {
		t.Errorf("got %v, want a refusal of the unknown value:\n%s", err, out)
	}
}
