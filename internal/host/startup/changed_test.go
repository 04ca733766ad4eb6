package startup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/test/wait"
)

func TestLastChangeSeesChmod(t *testing.T) {
	m := cluster.Member{Name: "a", DataDir: t.TempDir()}
	before := Start{}.lastChange(m)
	if before.IsZero() {
		t.Fatal("the data dir has no change time")
	}
	wait.Until(t, "a later change time", func() error { // the file system's clock is coarse
		if err := os.Chmod(m.DataDir, 0o700); err != nil || (Start{}).lastChange(m).After(before) {
			return err
		}
		return errors.New("the change time is the same")
	})
}

func TestLastChangeIgnoresALogBesideTheCertificates(t *testing.T) {
	dir := t.TempDir()
	cert, log := filepath.Join(dir, "server.crt"), filepath.Join(dir, "etcd.log")
	if err := os.WriteFile(cert, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	m := cluster.Member{Name: "a", Certificates: cluster.MemberCertificates{Server: cert}}
	before := Start{}.lastChange(m)
	wait.For(t, "a later change of the log", func() bool {
		info, err := os.Stat(log)
		return os.WriteFile(log, []byte("line"), 0o600) == nil && err == nil && info.ModTime().After(before)
	})
	if got := (Start{}).lastChange(m); before.IsZero() || !got.Equal(before) {
		t.Errorf("the last change moved from %s to %s", before, got)
	}
}

func TestLastChangeBackdatesAWriteToTheDB(t *testing.T) {
	m := cluster.Member{Name: "a", DataDir: t.TempDir()}
	write := func() error { return os.WriteFile(m.DB(), []byte("page"), 0o600) }
	if err := errors.Join(os.MkdirAll(filepath.Dir(m.DB()), 0o700), write()); err != nil {
		t.Fatal(err)
	}
	created := Start{}.lastChange(m)
	var written time.Time
	wait.For(t, "a later write to the db", func() bool {
		err := write()
		id, statErr := durable.Identify(m.DB())
		written = time.Unix(0, id.Modified)
		return err == nil && statErr == nil && written.After(created)
	})
	if got := (Start{}).lastChange(m); !got.Before(written) || !dbChanged(m).Equal(written.Add(-exitTime)) {
		t.Errorf("after a write at %s, the last change is %s, and that of the db %s", written, got, dbChanged(m))
	}
	wait.For(t, "a chmod of the db to count at once", func() bool {
		return os.Chmod(m.DB(), 0o640) == nil && Start{}.lastChange(m).After(written)
	})
}
