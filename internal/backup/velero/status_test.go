package velero

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/test/s3server"
)

// captured was written by a real Velero: see TestVelero.
const captured = "../../../test/velero/testdata/bucket"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func check(t *testing.T, location string, o Options) Status {
	t.Helper()
	target, err := backup.ForeignTarget("velero", location)
	must(t, err)
	s, err := Check(t.Context(), target, o)
	must(t, err)
	return s
}

func zipped(text string) func([]byte) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	fmt.Fprint(z, text)
	z.Close()
	return func([]byte) []byte { return b.Bytes() }
}

func TestCheck(t *testing.T) {
	remove := func([]byte) []byte { return nil }
	const data = `"pvcNamespace":"shop","pvcName":"data",`
	for _, c := range []struct {
		backup, file string
		change       func([]byte) []byte
		want         string
	}{
		{"web-1", "", nil, "true Completed 4 [] []"},
		{"shop-1", "", nil, "PVC shop/data has no data: Velero skipped it"},
		{"shop-1", "", nil, "[{shop/data false  false} {shop/uploads false  false}]"}, // not the unbound PVC
		{"shop-1", "", nil, "PVC shop/uploads is used by a pod"},
		{"billing-1", "", nil, "[Error executing hook: pod db does not have a host assigned]"},
		{"web-1", "web-1.tar.gz", remove, "false Completed 0 [] [The tarball cannot be read"},
		{"web-1", "web-1.tar.gz", func(b []byte) []byte { return b[:len(b)/2] }, "unexpected EOF"},
		{"web-1", "web-1.tar.gz", func(b []byte) []byte { b[len(b)-6]++; return b }, "invalid checksum"},
		{"web-1", "web-1.tar.gz", zipped(""), "contains no objects"},
		{"web-1", "velero-backup.json", remove, "false Unknown 0 [] [velero-backup.json is missing"},
		{"web-1", "velero-backup.json", func(b []byte) []byte { return b[:20] }, "is damaged"},
		{"billing-1", "billing-1-results.gz", remove, "errors cannot be read"},
		{"billing-1", "billing-1-results.gz", zipped("{}"), "recorded no cause"},
		{"shop-1", "shop-1-volumeinfo.json.gz", remove, "Cannot tell which PVCs"},
		{"shop-1", "shop-1-volumeinfo.json.gz", zipped("[]"), "recorded no copy"},
		// These entries follow Velero's source code, because copying a volume needs a node.
		{"shop-1", "shop-1-volumeinfo.json.gz", zipped(`[{` + data + `"backupMethod":"PodVolumeBackup","result":"succeeded"},{` + data + `"skipped":true}]`), "{shop/data true PodVolumeBackup true}"},
		{"shop-1", "shop-1-volumeinfo.json.gz", zipped(`[{` + data + `"backupMethod":"NativeSnapshot"}]`), "{shop/data true NativeSnapshot false}"},
		{"shop-1", "shop-1-volumeinfo.json.gz", zipped(`[{` + data + `"backupMethod":"CSISnapshot","result":"failed"}]`), `its CSISnapshot is "failed"`},
		{"billing-1", "billing-1-results.gz", zipped(`{"errors":{"namespaces":{"ns":[" resource: /pods name: /db message: /A error: /B"]}}}`), "[ns: pods/db: A: B]"},
		{"billing-1", "billing-1-itemoperations.json.gz", zipped(`[{"spec":{"resourceIdentifier":{"Resource":"r","Namespace":"ns","Name":"n"}},"status":{"error":"timeout"}}]`), "ns: r/n: timeout"},
	} {
		root := t.TempDir()
		dir := filepath.Join(root, "backups", c.backup)
		must(t, os.CopyFS(dir, os.DirFS(filepath.Join(captured, "backups", c.backup))))
		if file := filepath.Join(dir, c.file); c.change != nil {
			content, err := os.ReadFile(file)
			must(t, err)
			must(t, os.Remove(file))
			if content = c.change(content); content != nil {
				must(t, os.WriteFile(file, content, 0o600))
			}
		}
		s := check(t, root, Options{})
		b := s.Backups[0]
		if got := fmt.Sprintln(s.OK, b.Phase, b.Objects, b.Claims, b.Problems); !strings.Contains(got, c.want) {
			t.Errorf("%s %s: got %s, want %q", c.backup, c.file, got, c.want)
		}
	}
}

func TestOldBackups(t *testing.T) {
	s := check(t, captured, Options{Now: time.Now().AddDate(200, 0, 0), MaxAge: time.Hour})
	if got := fmt.Sprint(s.Problems, s.Backups[0].Problems); !strings.Contains(got, "older than") || !strings.Contains(got, "has expired") {
		t.Errorf("got %s, want a backup that is too old and has expired", got)
	}
}

func TestStuckBackup(t *testing.T) {
	root := t.TempDir()
	must(t, os.CopyFS(filepath.Join(root, "backups", "web-1"), os.DirFS(filepath.Join(captured, "backups", "web-1"))))
	now, dir := check(t, root, Options{}).Backups[0].At, filepath.Join(root, "backups", "db-1")
	must(t, os.Mkdir(dir, 0o700))
	must(t, os.WriteFile(filepath.Join(dir, "velero-backup.json"), fmt.Appendf(nil,
		`{"metadata":{"labels":{"velero.io/schedule-name":"db"}},"status":{"phase":"Finalizing","startTimestamp":%q}}`, now.Add(-2*time.Hour).Format(time.RFC3339)), 0o600))
	for maxAge, want := range map[time.Duration]bool{time.Hour: false, 3 * time.Hour: true, 0: true} {
		if s := check(t, root, Options{Now: now, MaxAge: maxAge}); s.OK != want {
			t.Errorf("limit %s: got %+v, want OK to be %t", maxAge, s, want)
		}
	}
}

func TestNewest(t *testing.T) {
	var got []string
	for _, b := range newest([]Backup{{Name: "running", Phase: "Finalizing"}, {Name: "failed", Phase: "Failed"}, {Phase: "PartiallyFailed"},
		{Phase: unknown, leftover: true}, {Name: "good", Phase: completed}, {Phase: completed}, {Name: "damaged", Phase: unknown},
		{Name: "weekly", Schedule: "weekly", Phase: completed}}) {
		got = append(got, b.Name)
	}
	if want := []string{"running", "failed", "good", "damaged", "weekly"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Velero replaces files when it finalizes a backup, and deletes expired backups.
func TestIntegrationVersionedBucket(t *testing.T) {
	server, ctx := s3server.Start(t), t.Context()
	t.Setenv("AWS_ACCESS_KEY_ID", s3server.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3server.SecretKey)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	c, err := minio.New(server.Endpoint, &minio.Options{Creds: credentials.NewEnvAWS(), Region: "us-east-1"})
	must(t, err)
	must(t, c.MakeBucket(ctx, "velero", minio.MakeBucketOptions{}))
	must(t, c.EnableVersioning(ctx, "velero"))
	keys, err := fs.Glob(os.DirFS(captured), "backups/*/*")
	must(t, err)
	for _, key := range keys {
		_, err = c.PutObject(ctx, "velero", key, strings.NewReader("old"), 3, minio.PutObjectOptions{})
		must(t, err)
		_, err = c.FPutObject(ctx, "velero", key, filepath.Join(captured, key), minio.PutObjectOptions{})
		must(t, err)
		if !strings.Contains(key, "web-1") {
			must(t, c.RemoveObject(ctx, "velero", key, minio.RemoveObjectOptions{}))
		}
	}
	if s := check(t, "s3://velero?endpoint=http://"+server.Endpoint, Options{All: true}); !s.OK || s.Total != 1 {
		t.Errorf("got %+v, want only web-1, without problems", s)
	}
}

func FuzzContents(f *testing.F) {
	target, err := backup.ForeignTarget("velero", captured)
	must(f, err)
	must(f, location{target}.unzip(f.Context(), "shop-1", ".tar.gz", func(r io.Reader) error {
		seed, err := io.ReadAll(r)
		f.Add(seed)
		return err
	}))
	f.Fuzz(func(t *testing.T, data []byte) {
		var c contents
		if err := c.read(bytes.NewReader(data)); err == nil && len(c.bound) > c.objects {
			t.Errorf("got %d PVCs among %d objects", len(c.bound), c.objects)
		}
	})
}
