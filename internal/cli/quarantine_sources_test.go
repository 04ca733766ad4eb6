package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/test/ports"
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
	s.salvor(exit.Findings, "backup") // shows that the copies are old; the fixture has no manifests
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

// The upgrade to 1.29 moves admin.conf to a group whose binding the earlier data lacks.
func TestIntegrationRestoredDataAdmitsTheCurrentAdmin(t *testing.T) {
	t.Parallel()
	before := newAPIFixture(t)
	before.post(`- /api/v1/nodes: {metadata: {name: n1}, status: {nodeInfo: {kubeletVersion: v1.28.4}}}`)
	isAdmin := func(s apiFixture) bool {
		var review struct{ Status struct{ Allowed bool } }
		_, err := s.api.Do(t.Context(), http.MethodPost, "/apis/authorization.k8s.io/v1/subjectaccessreviews", fields{"spec": fields{"user": "kubernetes-admin",
			"groups": []string{cluster.KubeadmAdmins}, "resourceAttributes": fields{"verb": "delete", "resource": "nodes"}}}, &review)
		check(t, err)
		return review.Status.Allowed
	}
	if isAdmin(before) {
		t.Fatal("the group has permissions without its binding")
	}
	var host cluster.HostFacts
	host.Node.Kubernetes.Value.Certs = make([]cluster.KubeCertificate, 1)
	host.Node.Kubernetes.Value.Certs[0].Certificate.Value.Subject = "CN=kubernetes-admin,O=" + cluster.KubeadmAdmins
	after, _ := restoredFor(t, before, quarantine.Present{Case: "night", Now: time.Now(), Bindings: plan.BindingsOfCertificates(cluster.Facts{Hosts: []cluster.HostFacts{host}})})
	wait.For(t, "the permissions of admin.conf", func() bool { return isAdmin(after) })
}
