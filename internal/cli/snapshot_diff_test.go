package cli

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

// What a spreadsheet gets: every change is a line, every resource one of the summary.
func TestSnapshotDiffAsTable(t *testing.T) {
	r := newAtRest(t)
	code, text, complaint := r.run("diff", "snap.db", "etcd", "-o", "csv")
	lines, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if code != codeFindings || err != nil || len(lines) < 2 || lines[0][0] != "change" || lines[0][15] != "key" {
		t.Fatalf("%d %v\n%s%s", code, err, text, complaint)
	}
	changes := map[string]int{}
	for _, l := range lines[1:] {
		changes[l[0]]++
	}
	_, text, _ = r.run("diff", "snap.db", "etcd", "-o", "csv", "--summary")
	if !strings.HasPrefix(text, "resource,created,changed,deleted\n") || strings.Contains(text, "/registry/") {
		t.Errorf("the summary: %s", text)
	}
	_, back, _ := r.run("diff", "etcd", "snap.db", "-o", "csv")
	if strings.Count(back, "\ndeleted,") != changes["created"] || changes["created"] == 0 {
		t.Errorf("created %d, and the other way round:\n%s", changes["created"], back)
	}
	if code, _, complaint := r.run("diff", "snap.db", "etcd", "-o", "xlsx"); code != codeUsage || !strings.Contains(complaint, "text, json, csv") {
		t.Errorf("a format that is not known: %d %s", code, complaint)
	}
}

// A snapshot is held against the etcd that runs, and keys open what is encrypted.
func TestSnapshotDiffOfSources(t *testing.T) {
	w := objectstest.New(t)
	file, yaml := w.Snapshot(), filepath.Join(t.TempDir(), "salvor.yaml")
	m := w.Config.Members[0]
	config := fmt.Sprintf("cluster: demo\nhosts: [{name: h, via: local, stateDir: %s}]\nmembers: [{name: m1, host: h, dataDir: %s, clientURLs: [%q], peerURLs: [%q], run: {process: {command: [/usr/bin/etcd]}}}]\n",
		t.TempDir(), m.DataDir, m.ClientURLs[0], m.PeerURLs[0])
	if err := os.WriteFile(yaml, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	compare := func(want int, args ...string) (d struct {
		Changes []objectdiff.Change
		Summary objectdiff.Summary
	}) {
		t.Helper()
		r := ran(t, append([]string{"snapshot", "diff", "-o", "json", "-c", yaml, "--encryption-config", w.Keys}, args...)...)
		if err := json.Unmarshal([]byte(r.out), &d); err != nil || r.code != want {
			t.Fatalf("%v: exit code %d, want %d: %v\n%s%s", args, r.code, want, err, r.out, r.err)
		}
		return d
	}
	if d := compare(codeOK, file, "live"); d.Summary.Same == 0 || d.Summary.B.Path != "live" || d.Summary.B.Revision != w.Newest {
		t.Errorf("nothing was written since: %+v", d)
	}
	w.Put(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "new"}})
	if d := compare(codeFindings, file, "live"); len(d.Changes) != 1 || d.Changes[0].Name != "new" || d.Changes[0].Kind != objectdiff.Created {
		t.Errorf("a Secret was written: %+v", d.Changes)
	}
	opened := compare(codeFindings, "--revision-a", fmt.Sprint(w.Before), file, file)
	if len(opened.Changes) == 0 || opened.Summary.A.Revision != w.Before {
		t.Errorf("of two revisions: %+v", opened)
	}
	if r := ran(t, "snapshot", "diff", file, "vault:newest", "-c", yaml); r.code == codeOK || !strings.Contains(r.err, "vault") {
		t.Errorf("there is no vault: exit code %d: %s", r.code, r.err)
	}
}

// The containers that a case has found are held against a snapshot; a machine that has not
// told of its own is named.
func TestSnapshotDiffOfContainers(t *testing.T) {
	file, kept := objectstest.New(t).Snapshot(), filepath.Join(t.TempDir(), "facts.json")
	w := stories.Control()
	w.Facts.Config.Kubernetes.Nodes = []cluster.Node{{Host: "hm1"}, {Host: "hm2"}}
	w.Node("m1").Pods.Value[0].Images = []string{"web:2"}
	w.Node("m2").Pods = cluster.Unknown[[]cluster.RunningPod]("it hangs")
	facts, err := json.Marshal(w.Facts)
	check(t, err)
	check(t, os.WriteFile(kept, facts, 0o600))
	r := ran(t, "snapshot", "diff", "-o", "csv", file, "containers:"+kept)
	if r.code != codeFindings || !strings.Contains(r.out, "\ncreated,pods,default,web,") || !strings.Contains(r.out, "web:2") || !strings.Contains(r.err, "hm2 are left out: it hangs") {
		t.Errorf("exit code %d:\n%s%s", r.code, r.out, r.err)
	}
	if r := ran(t, "snapshot", "diff", "containers", file); r.code != codeUsage {
		t.Errorf("containers come first: exit code %d: %s", r.code, r.err)
	}
}
