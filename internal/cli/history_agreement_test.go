package cli

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/backup/timeline"
	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
)

// etcd's history has only the writes that took effect, so undelete is the judge of the two readers of the log.
func TestIntegrationChangesUndeleteAndTimelineAgree(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	const prefix, always = "/registry/configmaps/agreed/", -1
	write := func(name, text string, guard int64, succeeds bool) int64 { // without a text, it deletes
		t.Helper()
		op := clientv3.OpDelete(prefix + name)
		if text != "" {
			op = clientv3.OpPut(prefix+name, fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":"agreed","name":%q,"uid":%[1]q},"data":{"a":%q}}`, name, text))
		}
		txn := s.client.Txn(t.Context())
		if guard != always {
			txn = txn.If(clientv3.Compare(clientv3.ModRevision(prefix+name), "=", guard))
		}
		r, err := txn.Then(op).Commit()
		check(t, err)
		if r.Succeeded != succeeds {
			t.Fatalf("the write of %s succeeded: %v, want %v", name, r.Succeeded, succeeds)
		}
		return r.Header.Revision
	}
	s.run(0)
	s.waitIdle()
	kept, first := write("kept", "1", 0, true), write("first", "1", 0, true)
	s.waitCurrent()
	second := write("second", "1", 0, true)
	edited := write("kept", "2", kept, true)
	write("kept", "", kept, false)
	write("kept", "3", 0, false)
	write("first", "", first, true)
	write("second", "", always, true)
	write("second", "", second, false)
	write("second", "", always, true) // it deletes nothing
	s.waitCurrent()
	s.kill(0)
	write("kept", "4", edited, true) // only the member has it

	var list command.ChangeList
	s.document(exit.OK, &list, "cluster", "changes", "-n", "agreed")
	var got []string
	for _, c := range slices.Backward(list.Changes) {
		got = append(got, fmt.Sprint(c.Action, " ", c.Object.Name))
		for _, f := range c.Fields {
			got = append(got, f.Old+">"+f.New)
		}
	}
	want := []string{"created kept", "created first", "created second", "changed kept", "1>2", "deleted first", "deleted second", "changed kept", "2>4"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("cluster changes (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"second", "first"}, s.deletedIn("agreed")); diff != "" {
		t.Errorf("undelete (-want +got):\n%s", diff)
	}
	if first, count := s.timelineDeletions(); first != "configmaps/agreed/first" || count != 2 {
		t.Errorf("the timeline has %d deletions from %q on, want 2 from first on", count, first)
	}
}

func (s *shippingFixture) deletedIn(namespace string) (names []string) {
	var d command.DeletedDocument
	s.document(exit.OK, &d, "undelete")
	for _, o := range d.Objects {
		if o.Namespace == namespace {
			names = append(names, o.Name)
		}
	}
	return names
}

func (s *shippingFixture) timelineDeletions() (first string, count int) {
	var d command.TimelineDocument
	s.document(exit.OK, &d, "backup", "timeline")
	for _, e := range slices.Backward(d.Events) {
		if e.Kind == timeline.Deleted {
			first, count = e.Subject, count+e.Count
		}
	}
	return first, count
}
