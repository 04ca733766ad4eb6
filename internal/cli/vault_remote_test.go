package cli

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/test/s3server"
)

// TestIntegrationVaultRemoteTargets stores backups in a bucket, on an SFTP server and on a tape (3-2-1). The
// credentials expire, the tape is removed, and finally only the bucket is left.
func TestIntegrationVaultRemoteTargets(t *testing.T) {
	s3 := s3server.Start(t)
	ssh := sshtest.Start(t, "Subsystem sftp internal-sftp")
	k := newVaultFixture(t)
	client, err := minio.New(s3.Endpoint, &minio.Options{Creds: credentials.NewStaticV4(s3server.AccessKey, s3server.SecretKey, "")})
	check(t, err)
	check(t, client.MakeBucket(t.Context(), "plane", minio.MakeBucketOptions{}))
	k.credentials(s3server.SecretKey)
	for _, d := range []string{"far", "tape"} {
		check(t, os.Mkdir(k.path(d), 0o700))
	}
	k.configure(func(c *cluster.Config) {
		three := 3
		c.Vault.Objectives = cluster.VaultObjectives{Copies: &three} // and the rest of the rule
		c.Vault.Targets = []cluster.VaultTarget{
			{Name: "cloud", Offsite: true, S3: &cluster.VaultS3{Endpoint: "http://" + s3.Endpoint, Bucket: "plane", Prefix: "prod",
				PathStyle: true, Credentials: k.path("credentials")}},
			{Name: "box", SFTP: &cluster.VaultSFTP{Address: ssh.User + "@" + ssh.Address(), Path: k.path("far"), Identity: ssh.Identity, KnownHosts: ssh.KnownHosts}},
			{Name: "tape", Removable: k.path("tape"), Media: "tape"},
		}
	})
	// An empty mount point must not be taken for a tape.
	k.must(exit.Findings, "vault", "init").wantStderr(t, "")
	k.must(exit.Findings, "backup", "-o", "json")
	if left, err := os.ReadDir(k.path("tape")); err != nil || len(left) != 0 {
		t.Errorf("something was written into an empty mount point: %v, %v", left, err)
	}
	k.must(exit.OK, "vault", "init", "--label", "TAPE-07")
	k.must(exit.OK, "vault", "complete")
	k.must(exit.OK, "vault", "prove")
	k.must(exit.OK, "vault", "status")
	check(t, os.Rename(k.path("tape"), k.path("safe"))) // the tape is taken out
	check(t, os.Mkdir(k.path("tape"), 0o700))
	e := k.must(exit.OK, "vault", "status")
	if !strings.Contains(e.out, "tape/TAPE-07") || !strings.Contains(e.out, "offline 1") {
		t.Errorf("the removed tape is not counted:\n%s", e.out)
	}

	// The bucket's key expires.
	k.credentials("wrong")
	k.must(exit.Findings, "vault", "ls").wantStderr(t, "the access key is wrong or has expired")
	k.must(exit.Findings, "backup", "-o", "json")
	k.must(exit.Findings, "vault", "status")
	e = k.must(exit.Error, "vault", "prune")
	e.wantStderr(t, "nothing was deleted")
	if strings.Contains(e.err+e.out, s3server.SecretKey) {
		t.Error("a secret is in a message")
	}
	k.credentials(s3server.SecretKey)
	k.must(exit.OK, "vault", "complete")
	k.must(exit.OK, "vault", "ls")
	id := k.backUpAnyway()
	k.must(exit.OK, "vault", "prove", id)

	// Only the bucket is left, and a host without salvor.yaml.
	check(t, k.cluster.KillAll())
	check(t, os.RemoveAll(k.path("far")))
	target := fmt.Sprintf("s3://plane/prod?endpoint=%s&pathStyle=true&credentials=%s", url.QueryEscape("http://"+s3.Endpoint), url.QueryEscape(k.path("credentials")))
	e = k.runWithoutConfig(exit.OK, "vault", "get", "--trust", k.signer(), "--target", target, "--identity", k.path("key.txt"), "--snapshot", k.path("snap.db"), "--salvor-yaml", k.path("was.yaml"))
	if !strings.Contains(e.out, id) {
		t.Errorf("did not fetch the newest proven backup:\n%s", e.out)
	}
	k.runWithoutConfig(exit.Usage, "vault", "ls", "--target", "s3://key:secret@plane?endpoint=x")
}

// credentials writes the bucket's credentials file.
func (k *vaultFixture) credentials(secret string) {
	k.t.Helper()
	text := fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", s3server.AccessKey, secret)
	check(k.t, os.WriteFile(filepath.Clean(k.path("credentials")), []byte(text), 0o600))
}

// backUpAnyway takes a backup while one target, such as a removed tape, cannot get a copy.
func (k *vaultFixture) backUpAnyway() string {
	k.t.Helper()
	return k.backUp(exit.Findings)
}

// TestIntegrationVaultOverSSH backs up a cluster whose snapshot and keys are read through a real sshd.
func TestIntegrationVaultOverSSH(t *testing.T) {
	ssh := sshtest.Start(t, "SetEnv "+faultsEnv+"={}")
	k := newVaultFixture(t)
	k.configure(func(c *cluster.Config) {
		for i, h := range c.Hosts {
			c.Hosts[i] = cluster.Host{Name: h.Name, Via: cluster.ViaSSH, Address: ssh.User + "@" + ssh.Address(), Identities: []string{ssh.Identity},
				KnownHosts: ssh.KnownHosts, StateDir: h.StateDir}
		}
	})
	k.must(exit.OK, "vault", "init")
	revision, hash := k.hash()
	id := k.backUp(exit.OK)
	k.must(exit.OK, "vault", "prove", id)
	k.must(exit.OK, "vault", "get", "--snapshot", k.path("snap.db"), "--bundle", k.path("plane"))
	h, err := datadir.HashKVOf(t.Context(), k.path("snap.db"), revision)
	check(t, err)
	if h.Hash != hash {
		t.Errorf("HashKV at %d is %d, it was %d", revision, h.Hash, hash)
	}
	cfg := k.cluster.Config()
	if !exists(filepath.Join(k.path("plane"), "hosts", cfg.Hosts[2].Name, cfg.Client.Key)) {
		t.Error("the third host's key is not in the bundle")
	}
}
