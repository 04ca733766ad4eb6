package velero

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/command"
	"github.com/salvor-project/salvor/test/guides"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/s3server"
)

// captured is a copy of the bucket, for the tests that run without Velero. SALVOR_UPDATE_VELERO=1 rewrites it.
const captured = "testdata/bucket"

func TestVelero(t *testing.T) {
	labtest.Only(t, "kubeadm") // it uses no machines, so one layout is enough
	api, dir, kubectlPath := apiserver.Start(t), t.TempDir(), integration.Program(t, "kubectl")
	v := Start(t, api, s3server.Start(t))
	shell := guides.Shell{Root: "../..", Dir: dir, Salvor: command.Salvor(t), Update: os.Getenv("SALVOR_UPDATE_GUIDES") == "1",
		Env:   []string{"AWS_EC2_METADATA_DISABLED=true"},
		Names: map[string]string{"s3://backups/prod": "'" + v.Location + "'", "web-1.tar.gz": v.Tarball("web-1"), "admin.conf": api.Kubeconfig, "kubectl": kubectlPath}}
	kubectl, salvor := command.In(t, ".", kubectlPath, "--kubeconfig", api.Kubeconfig), command.In(t, dir, shell.Salvor)
	kubectl(0, "create -f testdata/cluster.yaml")
	kubectl(0, `-n shop patch pvc data --subresource=status --type=merge -p {"status":{"phase":"Bound"}}`)
	backUp := func(namespace, want string) {
		t.Helper()
		if got := v.Backup(t, namespace+"-1", "--include-namespaces="+namespace, "--labels=velero.io/schedule-name="+namespace, "--ttl=876000h"); got != want {
			t.Fatalf("the backup of %s is %s, want %s", namespace, got, want)
		}
	}
	status := "vault status --velero " + v.Location
	salvor(3, status, "no Velero backups")
	backUp("web", "Completed")
	salvor(0, status, "web-1: Completed")
	backUp("shop", "Completed")
	backUp("billing", "PartiallyFailed")
	shell.Run(t, "velero-backed-up")
	if os.Getenv("SALVOR_UPDATE_VELERO") == "1" {
		capture(t, v)
	}

	kubectl(0, "-n web delete deploy/web svc/web cm/settings")
	shell.Run(t, "velero-objects-deleted")
	kubectl(0, "-n web get deploy/web svc/web cm/settings -o yaml", "color: green")

	kubectl(0, "-n web delete cm/settings")
	if got := v.Restore(t, "direct", "web-1"); got != "Completed" {
		t.Errorf("the restore is %s, want Completed", got)
	}
	kubectl(0, "-n web delete cm/settings")
	must(t, os.WriteFile(filepath.Join(dir, "salvor.yaml"), fmt.Appendf(nil, "cluster: prod\nmanaged: {server: %q, kubeconfig: %s, stateDir: %s}\n", api.URL, api.Kubeconfig, t.TempDir()), 0o600))
	salvor(0, "volumes restore web --backup web-1 --run --yes")
	kubectl(0, "-n web get cm/settings -o yaml", "color: green")

	kubectl(0, "-n shop delete pod/db")
	kubectl(0, "label namespace shop pod-security.kubernetes.io/enforce=restricted")
	salvor(20, "volumes restore shop --backup shop-1 --run --yes", `"PartiallyFailed", which is final`, "restore describe")
	salvor(0, "volumes restore web --backup web-1 --run --yes") // the failed case does not block another
}

// capture keeps the files that Salvor reads.
func capture(t *testing.T, v *Server) {
	must(t, os.RemoveAll(captured))
	for _, pattern := range []string{"velero-backup.json", "*.tar.gz", "*-results.gz", "*-volumeinfo.json.gz", "*-itemoperations.json.gz"} {
		files, err := filepath.Glob(filepath.Join(v.Dir, "backups", "*", pattern))
		must(t, err)
		for _, file := range files {
			data, err := os.ReadFile(file)
			must(t, err)
			to := captured + strings.TrimPrefix(file, v.Dir)
			must(t, os.MkdirAll(filepath.Dir(to), 0o755))
			must(t, os.WriteFile(to, data, 0o644))
		}
	}
}
