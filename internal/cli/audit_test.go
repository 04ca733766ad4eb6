package cli

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
)

func TestIntegrationAuditAndRunbook(t *testing.T) {
	t.Parallel()
	s := newAPIFixtureOn(t, filepath.Join(t.TempDir(), "etcd"), "--runtime-config=networking.k8s.io/v1beta1=true")
	s.send(http.MethodGet, "/apis/networking.k8s.io/v1beta1/servicecidrs", nil)
	s.appendConfig(`runbook: {keep: true, contacts: [{name: Boss, reach: "2", after: 30m}, {name: "<b>李伟</b>", reach: "1"}]}`)
	s.appendConfig("heal: {approvedBy: me, may: [clear-space]}")
	s.wantOutput(exit.OK, "vault init")
	s.wantOutput(exit.Findings, "audit", "No drill has run in the last", "No healer is running on here")
	s.wantOutput(exit.Usage, "audit --fail-on pass")
	s.wantOutput(exit.Findings, "audit", "No recent backup has been test-restored", "--unsafe-no-fsync", "v1beta1 servicecidrs is in use and will be removed in Kubernetes 1.", "Losing one host", "✓ Every PVC")
	s.wantOutput(exit.Findings, "backup --prove")
	s.wantOutput(exit.Findings, "backup")
	s.wantOutput(exit.Findings, "audit -o html --lang zh", "<h1>test 巡检报告", "!近期没有通过验证的备份")

	cfg, err := config.Load(s.at("salvor.yaml"))
	check(t, err)
	disk := cfg.Vault.Targets[0].Dir
	s.wantOutput(exit.OK, "runbook", "`salvor recover --target "+disk+"`", "--gone here", "| 1 | | | after 30", s.server.URL)
	kept, _ := filepath.Glob(disk + "/runbooks/*")
	if len(kept) != 4 {
		t.Fatalf("got runbooks %v after two backups, want 4", kept)
	}
	if page, _ := os.ReadFile(kept[2]); !bytes.Contains(page, []byte("&lt;b&gt;李伟")) || !bytes.Contains(page, []byte("应急手册")) {
		t.Errorf("%s:\n%s", kept[2], page)
	}
}

func TestRunbookTargetsParse(t *testing.T) {
	for _, want := range []cluster.VaultTarget{
		{S3: &cluster.VaultS3{Endpoint: "https://s3.example:9000", Bucket: "b", Prefix: "a/b", PathStyle: true, Credentials: "/etc/a&b"}},
		{SFTP: &cluster.VaultSFTP{Address: "me@nas:2222", Path: "/vault", Identity: "~/key", KnownHosts: "/known"}},
	} {
		want.Name = "target1"
		if got, err := backup.ParseTarget(want.Argument(), 1); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", want.Argument(), got, err)
		}
	}
}
