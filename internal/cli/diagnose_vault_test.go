package cli

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/test/s3server"
)

func TestIntegrationDiagnosisListsTheVaultOnce(t *testing.T) {
	s3 := s3server.Start(t)
	k := newVaultFixture(t)
	client, err := minio.New(s3.Endpoint, &minio.Options{Creds: credentials.NewStaticV4(s3server.AccessKey, s3server.SecretKey, "")})
	check(t, err)
	check(t, client.MakeBucket(t.Context(), "plane", minio.MakeBucketOptions{}))
	k.credentials(s3server.SecretKey)
	var lists atomic.Int32
	var hangs atomic.Bool
	endpoint := s3.Proxy(t, func(_ http.ResponseWriter, r *http.Request) bool {
		if hangs.Load() {
			<-r.Context().Done()
			return true
		}
		if q := r.URL.Query(); strings.HasSuffix(q.Get("prefix"), "backups/") && !q.Has("uploads") {
			lists.Add(1)
		}
		return false
	})
	k.configure(func(c *cluster.Config) {
		c.Vault.Targets = []cluster.VaultTarget{{Name: "cloud",
			S3: &cluster.VaultS3{Endpoint: "http://" + endpoint, Bucket: "plane", PathStyle: true, Credentials: k.path("credentials")}}}
	})
	k.must(exit.OK, "vault", "init")
	k.startEmpty("real")
	id := k.backUp(exit.OK)
	lists.Store(0)
	k.must(exit.OK, "vault", "ls")
	perListing := lists.Swap(0)

	k.startEmpty("accident")
	var d diagnose.Diagnosis
	k.document(exit.Findings, &d, "diagnose", "--budget", "2m")
	if n := lists.Load(); !d.Replaced() || n == 0 || n != perListing {
		t.Errorf("%d list requests, want %d: %s", n, perListing, d.Summary)
	}

	hangs.Store(true)
	e := k.salvor(faults{}, "diagnose", "-o", "json")
	if !strings.Contains(e.out, "target cloud did not respond within") || strings.Contains(e.out, "vault:"+id) {
		t.Errorf("the vault is not reported as unknown:\n%s%s", e.out, e.err)
	}
}
