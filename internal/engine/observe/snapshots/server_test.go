package snapshots_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/snapshots"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/hazard"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/s3server"
	"github.com/salvor-project/salvor/test/wait"
)

// server has the files of a k3s server that has lost its data dir and its encryption key.
type server struct {
	*objectstest.World
	host snapshots.Host
	data string
}

func newServer(t *testing.T) *server {
	s := &server{World: objectstest.New(t), data: filepath.Join(t.TempDir(), "k3s")}
	s.AddBootstrap()
	m := s.Config.Members[0]
	m.DataDir, m.Run = s.data+"/server/db/etcd", cluster.Supervisor{Systemd: "k3s.service", Distribution: cluster.K3s}
	s.host = snapshots.Host{Config: cluster.Config{Hosts: s.Config.Hosts, Members: []cluster.Member{m}}, Name: "h", Root: t.TempDir()}
	s.host.HazardInputs = func() hazard.Inputs {
		return hazard.Inputs{Encryption: cluster.Is(kube.Encryption{Identity: true}), ServerTokens: s.host.Tokens()}
	}
	s.configure("")
	return s
}

func (s *server) check(errs ...error) {
	s.Helper()
	if err := errors.Join(errs...); err != nil {
		s.Fatal(err)
	}
}

func (s *server) configure(flags string) {
	dir := s.host.Root + "/etc/systemd/system"
	unit := fmt.Appendf(nil, "[Service]\nExecStart=/bin/k3s server -d %s -t %s %s\n", s.data, objectstest.Token, flags)
	s.check(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/k3s.service", unit, 0o600))
}

func (s *server) zip(path string, hoursOld int) string {
	at := time.Now().Add(-time.Duration(hoursOld) * time.Hour)
	s.check(os.Chtimes(objectstest.Zip(s, s.Snapshot(), path), at, at))
	return path
}

func (s *server) find() snapshots.Found {
	return s.host.Find(wait.Context(s.T), func() bool { return true })
}

func TestServerSnapshotsAreReadFromZipFiles(t *testing.T) {
	s := newServer(t)
	intact := s.zip(s.data+"/server/db/snapshots/a.zip", 2)
	objectstest.Corrupt(t, s.zip(s.data+"/server/db/snapshots/b.zip", 1))
	found := s.find().Snapshots
	if len(found) != 2 || found[0].Trailer != cluster.TrailerWrong || found[1].Trailer != cluster.TrailerGood || found[1].Path != intact {
		t.Fatalf("got %+v, want a damaged and an intact snapshot", found)
	}
	if h := found[1].Hazards.Value; len(h.TokenIDs) != 1 || !h.Encrypted[0].Opened.Value {
		t.Errorf("got %+v, want the key from the bootstrap data", h.Encrypted)
	}

	s.configure("-t another")
	if e := s.find().Snapshots[1].Hazards.Value.Encrypted[0]; e.Configured.OK || e.Opened.OK {
		t.Errorf("with another token: got %+v, want unknown", e)
	}
	t.Setenv("TMPDIR", filepath.Join(s.data, "missing"))
	if again := s.find().Snapshots; len(again) != 2 || again[1].SHA256 != found[1].SHA256 {
		t.Errorf("an unchanged file was extracted again: %+v", again)
	}
}

func TestZipFilesThatAreNotExtractedAreReported(t *testing.T) {
	s := newServer(t)
	for age := range 5 {
		s.zip(fmt.Sprintf("%s/server/db/snapshots/%d.zip", s.data, age), age+1)
	}
	if found := s.find().Snapshots; len(found) != 5 || found[4].ReadWhole() {
		t.Errorf("got %+v, want five snapshots, of which the oldest is unread", found)
	}
	newest := s.zip(s.data+"/server/db/snapshots/new.zip", 0)
	t.Setenv("TMPDIR", filepath.Join(s.data, "missing"))
	if found := s.find().Snapshots; len(found) == 0 || found[0].Path != newest || found[0].Unpack == "" {
		t.Errorf("without a temporary directory: got %+v, want %s with a command to extract it", found, newest)
	}
}

func TestServerDataThatWasMovedAsideIsFound(t *testing.T) {
	s := newServer(t)
	from := s.DataDir()
	for _, place := range []string{"/server/db/etcd-old-17", "/server/db/etcd-backup-17", "/server/db/etcd-tmp", "/server/db.bak/etcd", "-old/server/db/etcd"} {
		to := s.data + place
		s.check(os.MkdirAll(filepath.Dir(to), 0o700), os.Rename(from, to))
		if got := s.find().Copies; len(got) != 1 || got[0].Path != to || !got[0].Disk.Value.DB.OK {
			t.Errorf("%s: got %+v", place, got)
		}
		from = to
	}
}

func TestIntegrationServerSnapshotsInS3(t *testing.T) {
	s3server.IsolateAWS(t)
	s, store, ctx := newServer(t), s3server.Start(t), wait.Context(t)
	flags, secret := "--etcd-s3", map[string][]byte{}
	for name, value := range map[string]string{"endpoint": store.Endpoint, "insecure": "true", "bucket": "backups", "folder": "prod",
		"access-key": s3server.AccessKey, "secret-key": s3server.SecretKey} {
		flags += " --etcd-s3-" + name + "=" + value
		secret["etcd-s3-"+name] = []byte(value)
	}
	s.PutEncrypted("s3", secret)
	for age, name := range []string{".metadata/on-demand-m1-3.zip", "on-demand-other-3.zip", "on-demand-m1-2.zip", "on-demand-m1-1.zip"} {
		s.zip(store.Root+"/backups/prod/"+name, age)
	}
	const newest = "s3://backups/prod/on-demand-m1-2.zip"
	expect := func(q snapshots.BucketQuery, want string) {
		t.Helper()
		got := "none"
		for _, f := range s.host.SearchBucket(ctx, q).Snapshots {
			got = fmt.Sprint(f.Path, " ", f.Trailer == cluster.TrailerGood, " ", f.DB.Why)
		}
		if !strings.Contains(got, want) || strings.Contains(got, s3server.SecretKey) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	var all snapshots.BucketQuery
	expect(all, "none")
	s.configure(flags + " --etcd-s3-secret-key=wrong")
	expect(all, "access denied")
	s.configure(flags)
	expect(all, newest+" true")
	expect(snapshots.BucketQuery{After: time.Now()}, "none")
	plain, err := s.host.Extract(ctx, newest, t.TempDir())
	if _, verified := datadir.LoadVerified(plain.Path); err != nil || !verified {
		t.Errorf("extracted %q, verified %t: %v", plain.Path, verified, err)
	}
	expect(snapshots.BucketQuery{Known: []string{plain.Path}}, "none")

	s.configure("--etcd-s3 --etcd-s3-config-secret=s3")
	expect(all, "Secret kube-system/s3: no readable data")
	local := s.zip(s.data+"/server/db/snapshots/old.zip", 9)
	expect(all, newest+" true")
	s.check(os.Remove(local), os.Symlink(s.Config.Members[0].DataDir, s.data+"/server/db/etcd"))
	expect(all, newest+" true") // from the running member
}
