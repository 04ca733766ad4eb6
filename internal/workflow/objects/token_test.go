package objects_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/workflow/objects"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

func TestSecretsOpenWithTheServerToken(t *testing.T) {
	w, server := objectstest.New(t), t.TempDir()+"/server"
	token := w.AddBootstrap()
	w.Config.Backup = nil // no host has the encryption configuration
	zipped := objectstest.Zip(t, w.Snapshot(), server+"/db/snapshots/s.zip")
	expect := func(source string, o objects.Options, want string) {
		t.Helper()
		secret, found, err := w.Open(t.Context(), source, o).Get(t.Context(), "/registry/secrets/shop/password")
		if got := fmt.Sprint(secret.Unreadable, string(secret.Stored)); err != nil || !found || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, %v; want %s", source, got, err, want)
		}
	}
	expect(zipped, objects.Options{}, "--token-file")
	expect(zipped, objects.Options{TokenFile: token}, "open sesame")
	if _, err := objects.Open(t.Context(), zipped, objects.Options{TokenFile: w.Keys}); !errors.Is(err, bootstrap.ErrWrongToken) {
		t.Errorf("with a wrong token: %v", err)
	}
	if _, err := objects.Open(t.Context(), zipped, objects.Options{TokenFile: "/dev/zero"}); err == nil || !strings.Contains(err.Error(), "64 KiB") {
		t.Errorf("with an endless token file: %v, want the size limit", err)
	}

	if err := os.Rename(token, server+"/token"); err != nil {
		t.Fatal(err)
	}
	m := &w.Config.Members[0]
	m.DataDir, m.Run = server+"/db/etcd", cluster.Supervisor{Systemd: "salvor-test-absent.service", Distribution: cluster.K3s}
	expect("snapshot:h:"+zipped, w.Options(), "open sesame")

	w.Config.Backup = &cluster.Backup{Files: []string{server + "/token"}}
	w.Backup()
	withoutHosts := w.Options()
	withoutHosts.Fleet = nil
	expect("vault:newest", withoutHosts, "open sesame")
}
