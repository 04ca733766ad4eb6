package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/s3server"
)

// startSnapshotBucket returns the directory of a folder in a bucket, and the URL of its newest file.
func startSnapshotBucket(t *testing.T) (dir, url string) {
	store, keys := s3server.Start(t), t.TempDir()+"/credentials"
	check(t, os.WriteFile(keys, []byte("[default]\naws_access_key_id="+s3server.AccessKey+"\naws_secret_access_key="+s3server.SecretKey), 0o600))
	return store.Root + "/backups/prod", "s3://backups/prod/?endpoint=http://" + store.Endpoint + "&credentials=" + keys
}

func TestIntegrationZippedSnapshotCommands(t *testing.T) {
	files := newEtcdFiles(t)
	dir, url := startSnapshotBucket(t)
	plain := files.dir + "/snap.db"
	zipped := objectstest.Zip(t, plain, dir+"/s.zip")
	expect := func(code int, want string, args ...string) {
		t.Helper()
		r := runInProcess(t, append([]string{"snapshot"}, args...)...)
		if r.code != code || !strings.Contains(r.out+r.err, want) || strings.Contains(r.out, "salvor-snapshot-") {
			t.Errorf("%v: exit code %d, want %d and %q:\n%s%s", args, r.code, code, want, r.out, r.err)
		}
	}
	for _, source := range []string{zipped, url} {
		expect(exit.OK, runInProcess(t, "snapshot", "status", plain).out, "status", source)
		expect(exit.OK, runInProcess(t, "snapshot", "ls", plain).out, "ls", source)
		expect(exit.OK, "/backups/prod/", "check", source, "--level", "L2", "-o", "json")
		expect(exit.OK, "/backups/prod/", "inspect", source, "-o", "json")
		expect(exit.OK, "", "diff", plain, source)
		expect(exit.OK, "", "restore", source, "--data-dir", t.TempDir()+"/etcd")
	}
	expect(exit.Error, "the newest file in its folder is s.zip", "check", strings.Replace(url, "?", "typo?", 1))
	expect(exit.Findings, "NOT intact", "check", objectstest.Corrupt(t, zipped))
}

func TestIntegrationRestoreAZippedSnapshot(t *testing.T) {
	k := newVaultFixture(t)
	dir, url := startSnapshotBucket(t)
	k.must(exit.OK, "vault", "init")
	k.marker("last night")
	k.must(exit.OK, "vault", "get", k.backUp(exit.OK), "--snapshot", k.path("plain"))
	zipped := objectstest.Zip(t, k.path("plain"), dir+"/s.zip")
	check(t, os.Remove(k.path("plain")))
	for _, source := range []string{"snapshot:" + k.cluster.Config().Members[0].Host + ":" + zipped, url} {
		k.marker("today")
		k.must(exit.OK, "restore", source, "--accept-loss", "unknown")
		if got := k.marker(""); got != "last night" {
			t.Errorf("%s: the marker is %q", source, got)
		}
	}
}

// RKE2 has no salvor.yaml: a snapshot, its token and a kubeconfig must be enough.
func TestIntegrationUndeleteFromAZippedSnapshot(t *testing.T) {
	w, server, dir := objectstest.New(t), apiserver.Start(t), t.TempDir()
	token := w.AddBootstrap()
	r := runInProcess(t, "undelete", "secret/password", "-n", "shop", "--source", objectstest.Zip(t, w.Snapshot(), dir+"/s.zip"),
		"--token-file", token, "--kubeconfig", server.Kubeconfig, "--cases", dir+"/cases", "--yes")
	got, err := server.Client(t).Raw(t.Context(), "/api/v1/namespaces/shop/secrets/password", "application/json")
	if r.code != exit.OK || !strings.Contains(string(got), "b3BlbiBzZXNhbWU=") {
		t.Errorf("exit code %d: %s\nthe Secret is %s, %v", r.code, r.err, got, err)
	}
}
