package failures

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// A plan that restores data with authentication enabled needs an etcd user, identified by password
// or by certificate.
func TestIntegrationNoPlanWithoutAUser(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	before, after := filepath.Join(l.dir, "before.db"), filepath.Join(l.dir, "after.db")
	l.mustCtl("m1", "snapshot", "save", before)
	for _, user := range []string{"root", "admin"} {
		l.mustCtl("m1", "user", "add", user+":secret")
		l.mustCtl("m1", "user", "grant-role", user, "root")
	}
	l.mustCtl("m1", "auth", "enable")
	l.mustCtl("m1", "--user=root:secret", "snapshot", "save", after)
	l.kill("m1", "m2", "m3")
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: before}, {Host: "m1", Path: after}}
	want := func(f cluster.Facts, source string, refused bool) {
		t.Helper()
		_, err := plan.Build(f, diagnose.Diagnose(f), plan.Choices{Case: "case", Token: "token", Source: source})
		if refused != (err != nil) || refused && (!errors.Is(err, plan.ErrRefused) || !strings.Contains(err.Error(), "client.user")) {
			t.Errorf("from %s: %v, want refused: %t", source, err, refused)
		}
	}
	want(l.facts(), "disks", true)

	l.must(errors.Join(os.RemoveAll(l.member("m2").DataDir), os.RemoveAll(l.member("m3").DataDir)))
	f := l.facts()
	want(f, "survivor:m1", true)
	want(f, "snapshot:m1:"+after, true)
	want(f, "snapshot:m1:"+before, false)
	for subject, refused := range map[string]bool{"CN=admin,O=ops": false, "CN=admins": true} {
		for _, h := range f.Hosts {
			h.Members[0].Certificates = []cluster.Known[cluster.Certificate]{cluster.Is(cluster.Certificate{Use: "client", Subject: subject, NotAfter: f.At.AddDate(1, 0, 0)})}
		}
		want(f, "survivor:m1", refused)
	}
	f.Config.Client.User = "root"
	want(f, "survivor:m1", false)
}
