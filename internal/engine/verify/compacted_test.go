package verify

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd"
)

// saveImage writes a snapshot of a member.
func (w *world) saveImage(m cluster.Member, path string) {
	w.Helper()
	c, err := etcd.Dial(w.Context(), m.ClientURLs, cluster.TLS{})
	if err != nil {
		w.Fatal(err)
	}
	defer c.Close()
	var image bytes.Buffer
	if _, _, err := c.StreamSnapshot(w.Context(), &image); err != nil {
		w.Fatal(err)
	}
	if err := os.WriteFile(path, image.Bytes(), 0o600); err != nil {
		w.Fatal(err)
	}
}

func TestCompactionDoesNotFailAGoodRecovery(t *testing.T) {
	w, image := recovered(t), filepath.Join(t.TempDir(), "image.db")
	w.saveImage(w.Plan.Config.Members[0], image)
	for name, c := range w.clients {
		id := plan.StepID("build-member@again-" + name)
		w.Plan.Steps = append(w.Plan.Steps, plan.Step{ID: id, Host: "h", Action: action.BuildMember{Member: name, Image: image}})
		w.setResult(id, nil)
		w.put(name, "/registry/0", "later")
		w.put(name, "/registry/new", "v")
		if _, err := c.Compact(t.Context(), 11, clientv3.WithCompactPhysical()); err != nil {
			t.Fatal(err)
		}
	}
	w.observe()
	v := Verify(t.Context(), w.Subject, time.Now())
	if c, _ := passedIn(v, "content"); !v.Passed || !strings.Contains(c.Text.String(), "8 keys") {
		t.Errorf("got %+v, want a pass with 8 compared keys", v.Checks)
	}
	w.saveImage(start(t, "empty"), image)
	w.wantFailure("content", casefile.Failed, "8 keys")
}

func TestComparisonWithTheImage(t *testing.T) {
	is := cluster.Is[etcd.Comparison]
	five := is(etcd.Comparison{Equal: 5})
	v := verifier{live: []liveMember{{Member: cluster.Member{Name: "m1"}}, {Member: cluster.Member{Name: "m2"}}}}
	for name, c := range map[string]struct {
		m1, m2 cluster.Known[etcd.Comparison]
		want   casefile.CheckResult
		says   string
	}{
		"all keys match":       {five, five, hasPassed, "source: 5 keys"},
		"one key differs":      {five, is(etcd.Comparison{Equal: 4, Different: 1}), casefile.Failed, "m2 differs from the source in 1 key"},
		"the only key is gone": {five, is(etcd.Comparison{Absent: 1}), casefile.NotKnown, "m2 has no key left"},
		"one key is left":      {five, is(etcd.Comparison{Equal: 1, Absent: 4}), hasPassed, "4 no longer present"},
		"the first has fewer":  {is(etcd.Comparison{Equal: 4, Rewritten: 1}), five, hasPassed, "source: 4 keys"},
		"the second has fewer": {five, is(etcd.Comparison{Equal: 4, Rewritten: 1}), hasPassed, "source: 4 keys"},
		"an empty source":      {is(etcd.Comparison{}), is(etcd.Comparison{}), hasPassed, "source: 0 keys"},
		"every key rewritten":  {five, cluster.Is(etcd.Comparison{Rewritten: 1}), casefile.NotKnown, "no key left"},
		"an unreadable image":  {five, cluster.Unknown[etcd.Comparison]("no such file"), casefile.NotKnown, "no such file"},
	} {
		t.Run(name, func(t *testing.T) {
			wantCheck(t, v.comparisonCheck([]cluster.Known[etcd.Comparison]{c.m1, c.m2}, 10), c.want, c.says)
		})
	}
}

func TestOnlyAConclusiveContentCheckStands(t *testing.T) {
	for result, want := range map[casefile.CheckResult]bool{hasPassed: true, casefile.Failed: true, casefile.NotKnown: false, casefile.NotApplicable: false} {
		var v verifier
		v.EarlierVerdict.Checks = []casefile.Check{{Name: "content", Result: result, Subject: "earlier"}}
		if stands := v.contentAfterCompaction(t.Context(), 10).Subject == "earlier"; stands != want {
			t.Errorf("an earlier result %q stands: got %v, want %v", result, stands, want)
		}
	}
}
