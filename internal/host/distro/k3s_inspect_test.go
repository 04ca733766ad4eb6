package distro

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

func TestOnlyChangedAndNewerFilesAreObstacles(t *testing.T) {
	p := k3s.PathsIn(t.TempDir())
	written := time.Unix(1_800_000_000, 0)
	if err := errors.Join(os.MkdirAll(p.Cred, 0o700), os.WriteFile(p.Passwd, []byte("disk"), 0o600), os.Chtimes(p.Passwd, written, written)); err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct {
		content string
		age     time.Duration
		want    int
	}{{"stored", 3 * time.Second, 1}, {"stored", 2 * time.Second, 0}, {"stored", -time.Hour, 0}, {"disk", time.Hour, 0}} {
		stored := bootstrap.Data{Files: []bootstrap.File{{Path: bootstrap.Passwd, Content: []byte(x.content), Modified: written.Add(-x.age)}, {Path: bootstrap.ServiceKey}}}
		if got := findK3sObstacles("", p, stored); len(got) != x.want {
			t.Errorf("%+v: got %v", x, got)
		}
	}
}
