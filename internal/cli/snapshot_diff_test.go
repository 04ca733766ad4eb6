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
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

// The CSV output has a row for each change, and with --summary a row for each resource.
func TestSnapshotDiffAsTable(t *testing.T) {
	r := newEtcdFiles(t)
	code, text, stderr := r.run("diff", "snap.db", "etcd", "-o", "csv")
	lines, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if code != exit.Findings || err != nil || len(lines) < 2 || lines[0][0] != "change" || lines[0][15] != "key" {
		t.Fatalf("%d %v\n%s%s", code, err, text, stderr)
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
	if code, _, stderr := r.run("diff", "snap.db", "etcd", "-o", "xlsx"); code != exit.Usage || !strings.Contains(stderr, "text, json, csv") {
		t.Errorf("unknown format: %d %s", code, stderr)
	}
}

// A snapshot is compared with the running etcd, and encrypted objects are decrypted.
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
		r := runInProcess(t, append([]string{"snapshot", "diff", "-o", "json", "-c", yaml, "--encryption-config", w.Keys}, args...)...)
		if err := json.Unmarshal([]byte(r.out), &d); err != nil || r.code != want {
			t.Fatalf("%v: exit code %d, want %d: %v\n%s%s", args, r.code, want, err, r.out, r.err)
		}
		return d
	}
	if d := compare(exit.OK, file, "live"); d.Summary.Same == 0 || d.Summary.B.Path != "live" || d.Summary.B.Revision != w.Newest {
		t.Errorf("got %+v, want no changes", d)
	}
	w.Put(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "new"}})
	if d := compare(exit.Findings, file, "live"); len(d.Changes) != 1 || d.Changes[0].Name != "new" || d.Changes[0].Kind != objectdiff.Created {
		t.Errorf("got changes %+v, want one created Secret", d.Changes)
	}
	opened := compare(exit.Findings, "--revision-a", fmt.Sprint(w.Before), file, file)
	if len(opened.Changes) == 0 || opened.Summary.A.Revision != w.Before {
		t.Errorf("got %+v, want changes between the two revisions", opened)
	}
	if r := runInProcess(t, "snapshot", "diff", file, "vault:newest", "-c", yaml); r.code == exit.OK || !strings.Contains(r.err, "vault") {
		t.Errorf("there is no vault: exit code %d: %s", r.code, r.err)
	}
}

// The containers saved in a case are compared with a snapshot. A host whose containers are unknown
// is reported.
func TestSnapshotDiffOfContainers(t *testing.T) {
	file, kept := objectstest.New(t).Snapshot(), filepath.Join(t.TempDir(), "facts.json")
	w := stories.HealthyControlPlane()
	w.Facts.Config.Kubernetes.Nodes = []cluster.Node{{Host: "hm1"}, {Host: "hm2"}}
	w.Node("m1").Pods.Value[0].Images = []string{"web:2"}
	w.Node("m2").Pods = cluster.Unknown[[]cluster.RunningPod]("it hangs")
	facts, err := json.Marshal(w.Facts)
	check(t, err)
	check(t, os.WriteFile(kept, facts, 0o600))
	r := runInProcess(t, "snapshot", "diff", "-o", "csv", file, "containers:"+kept)
	if r.code != exit.Findings || !strings.Contains(r.out, "\ncreated,pods,default,web,") || !strings.Contains(r.out, "web:2") || !strings.Contains(r.err, "skipping the pods of hm2: it hangs") {
		t.Errorf("exit code %d:\n%s%s", r.code, r.out, r.err)
	}
	if r := runInProcess(t, "snapshot", "diff", "containers", file); r.code != exit.Usage {
		t.Errorf("containers as the first argument: exit code %d: %s", r.code, r.err)
	}
}
