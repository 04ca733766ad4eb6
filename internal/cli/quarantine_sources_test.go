package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/test/ports"
)

// None of these sources has a db that can be read in place.
func TestIntegrationQuarantineOfSourcesWithoutAReadableDB(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	s.post(`
- /api/v1/namespaces: {metadata: {name: shop}}
- ` + shopJobs + `: {metadata: {name: payroll}, spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}`)
	s.server.Stop()
	s.wantOutput(exit.Stopped, "restore survivor:default", "suspended until")

	running := string(readBytes(t, s.at("salvor.yaml")))
	for name, c := range map[string]struct {
		damage func(member string)
		source string
	}{
		"a WAL alone": {func(member string) { check(t, os.Remove(member+"/snap/db")) }, "survivor:default"},
		"damaged pages": {func(member string) {
			db := readBytes(t, member+"/snap/db")
			clear(db[:2*os.Getpagesize()])
			check(t, os.WriteFile(member+"/snap/db", db, 0o600))
			check(t, os.RemoveAll(member+"/wal"))
		}, "remains:default"},
	} {
		dir := filepath.Join(t.TempDir(), "etcd")
		check(t, os.CopyFS(dir, os.DirFS(s.server.Data)))
		c.damage(dir + "/member")
		stopped := strings.NewReplacer(s.server.Data, dir, s.etcd, fmt.Sprint("http://127.0.0.1:", ports.Free(t))).Replace(running)
		check(t, os.WriteFile(s.at("salvor.yaml"), []byte(stopped), 0o600))
		t.Log(name)
		s.wantOutput(exit.Stopped, "restore "+c.source, "suspended until")
	}
}
