package timeline

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
)

func TestSummary(t *testing.T) {
	b := New()
	gone := map[int64][]string{10: {"pods/a/p1", "events/a/e"}, 12: {"pods/a/p2"}, 13: {"services/specs/a/web", "pods/a/p3"}, 30: {"example.com/widgets/w"}}
	for second := range int64(100) {
		add := func(key, end string, deletes bool) {
			b.Add(pitr.Change{Write: walstream.Write{Key: []byte(key), End: []byte(end), Delete: deletes}, At: time.Unix(second, 0), RevisionBefore: 1000 + second})
		}
		add("/registry/leases/kube-system/x", "", false)
		add("/salvor/log/turn", "", false)
		for _, key := range gone[second] {
			add("/registry/"+key, "", true)
		}
		for i := 0; i < 30 && second/10 == 5; i++ {
			add("/registry/configmaps/a/c", "", false)
		}
		if second == 90 {
			add("/registry/secrets/", "/registry/secrets0", true)
		}
	}
	s, got := b.Summary(), []string{}
	for _, e := range s.Events {
		got = append(got, fmt.Sprintf("%d-%d %d %s %s %d", e.At.Unix(), e.Until.Unix(), e.RevisionBefore, e.Kind, e.Subject, e.Count))
		if _, err := pitr.ParseDeletion("delete/" + e.Subject); e.Kind == Deleted && err != nil {
			t.Errorf("--before rejects the subject: %v", err)
		}
	}
	want := []string{"10-12 1010 deleted pods/a/p1 2", "13-13 1013 deleted services/a/web 2", "30-30 1030 deleted widgets.example.com/w 1",
		"50-59 1050 burst configmaps 310", "90-90 1090 range-deleted /registry/secrets/ 0"}
	if d := cmp.Diff(want, got); d != "" || s.Writes != 407 || s.Writers[0] != (Writer{"", "configmaps", 300}) {
		t.Errorf("got %d writes by %v, want 407; events (-want +got):\n%s", s.Writes, s.Writers, d)
	}
}
