package failures

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

// m1 was forced to run alone and has mostly renewed a Lease, while users changed objects on the others.
func TestIntegrationUsersChangesOutrankLeaseRenewals(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	const prefix = "/registry/configmaps/default/"
	create := func(member string, names ...string) {
		for _, name := range names {
			l.mustCtl(member, "put", prefix+name, `{"kind":"ConfigMap","apiVersion":"v1","metadata":{"uid":"`+name+`"}}`)
		}
	}
	create("m1", "deleted", "shared")
	l.put("m1", 1) // records the commit index of those writes
	l.kill("m1")
	l.await("m2")
	create("m2", "new")
	l.mustCtl("m2", "del", prefix+"deleted")
	l.kill("m2", "m3")
	l.start("m1", "--force-new-cluster")
	l.await("m1")
	create("m1", "alone")
	for i := range 6 {
		l.mustCtl("m1", "put", "/registry/leases/kube-node-lease/n", fmt.Sprint(i))
	}

	f := l.facts()
	sources := diagnose.SourcesToCompare(f, diagnose.Diagnose(f))
	var objects []cluster.Known[cluster.Contents]
	for _, id := range sources {
		var stream bytes.Buffer
		revision, err := collect.WriteDigests(t.Context(), f.Config, t.TempDir(), cluster.ParseSource(id), id == "survivor:m1", &stream)
		l.must(err)
		digests, err := collect.ReadDigests(&stream)
		objects = append(objects, cluster.From(cluster.Contents{Revision: revision, Objects: digests}, err))
	}
	f.Compared = diagnose.Compare(f, sources, objects)
	d := diagnose.Diagnose(f)
	if d.Next != "salvor restore survivor:m2" {
		t.Fatalf("next is %q, want a restore from m2; compared %+v", d.Next, f.Compared)
	}
	p, err := plan.Build(f, d, plan.Choices{Case: "case", Token: "token", Source: "survivor:m2", Rewind: true})
	l.must(err)
	m1, others := l.member("m1"), p.Loss.OtherHistories
	want := fmt.Sprintf("salvor undelete --all --source copy:%s:%s.salvor-case --created-after %d", m1.Host, m1.DataDir, objects[0].Value.Objects[prefix+"shared"].Created)
	if len(others) != 1 || others[0].Undelete != want || !slices.Equal(others[0].Created.First, []string{prefix + "alone"}) {
		t.Errorf("got %+v, want only the object that was created on m1, and %q", others, want)
	}
}
