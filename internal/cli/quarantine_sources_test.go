package cli

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/test/wait"
)

// None of these sources has a db that can be read in place.
func TestIntegrationQuarantineOfSourcesWithoutAReadableDB(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	s.post(`
- /api/v1/namespaces: {metadata: {name: shop}}
- ` + shopJobs + `: {metadata: {name: payroll}, spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}`)
	wal, pages := s.at("wal"), s.at("pages")
	for _, dir := range []string{wal, pages} {
		wait.For(t, "a copy with the Job in its db", func() bool {
			check(t, os.RemoveAll(dir))
			check(t, os.CopyFS(dir, os.DirFS(s.server.Data)))
			return bytes.Contains(readBytes(t, dir+"/member/snap/db"), []byte("payroll"))
		})
	}
	s.post(`- /api/v1/namespaces: {metadata: {name: later}}`)
	s.salvor(exit.OK, "vault", "init")
	s.salvor(exit.OK, "backup") // shows that the copies are old
	s.server.Stop()
	s.wantOutput(exit.Stopped, "restore survivor:default", "This data is older")

	check(t, os.Remove(wal+"/member/snap/db"))
	db := readBytes(t, pages+"/member/snap/db")
	clear(db[:2*os.Getpagesize()])
	check(t, os.WriteFile(pages+"/member/snap/db", db, 0o600))
	check(t, os.RemoveAll(pages+"/member/wal"))
	running := string(readBytes(t, s.at("salvor.yaml")))
	for dir, source := range map[string]string{wal: "survivor:default", pages: "remains:default"} {
		stopped := strings.NewReplacer(s.server.Data, dir, s.etcd, fmt.Sprint("http://127.0.0.1:", ports.Free(t))).Replace(running)
		check(t, os.WriteFile(s.at("salvor.yaml"), []byte(stopped), 0o600))
		s.wantOutput(exit.Stopped, "restore "+source, "This data is older")
	}
}
