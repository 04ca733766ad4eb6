package report

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// An operator who must accept a loss, or recreate the objects, sees each object's images and write
// time.
func TestLostObjects(t *testing.T) {
	l := selection.Loss{Objects: cluster.Is(int64(312)), Sample: []cluster.ChangedObject{
		{Key: "/registry/configmaps/shop/a", Change: "deleted"},
		{Key: "/registry/deployments/shop/web", Change: "changed", Written: time.Date(2026, 11, 21, 3, 10, 0, 0, time.UTC), Images: []string{"web:2", "proxy:1"}},
		{Key: "/registry/secrets/shop/b", Change: "created", Written: time.Date(2026, 11, 21, 3, 11, 0, 0, time.UTC)},
	}}
	heading, lines := Options{}.lossSample(l)
	want := []string{
		"deleted: /registry/configmaps/shop/a",
		"changed: /registry/deployments/shop/web (written 2026-11-21 03:10:00 UTC, images web:2 proxy:1)",
		"created: /registry/secrets/shop/b (written 2026-11-21 03:11:00 UTC)",
	}
	if diff := cmp.Diff(want, lines); diff != "" || !strings.Contains(heading, "3 of 312") {
		t.Errorf("%s (-want +got):\n%s", heading, diff)
	}
	if _, lines := (Options{Lang: i18n.Chinese}).lossSample(l); lines[1] != "修改：/registry/deployments/shop/web（写入于 2026-11-21 03:10:00 UTC、镜像 web:2 proxy:1）" {
		t.Errorf("in Chinese: %s", lines[1])
	}
}

// If a snapshot was restored although a disk had newer data, the report gives the command that
// lists the difference, with the paths on that disk's host.
func TestLossDiffCommand(t *testing.T) {
	c := allLost()
	if _, command := lossDiffCommand(c); command != "" {
		t.Errorf("got command %s, want none when no disk is left", command)
	}
	for i, revision := range []int64{18000, 20100, 20000} {
		c.Facts.Hosts[i].Members[0].Disk = cluster.Is(cluster.DataDir{Path: "/var/lib/etcd", State: cluster.DirData, DB: cluster.Is(cluster.DB{Revision: revision}),
			Log: cluster.Is(cluster.Log{RevisionsBeyondDB: 10})})
	}
	want := "To list every object that was created, changed or deleted since, run this on cp-2: " +
		"`salvor snapshot diff -o csv /var/lib/salvor/cases/20261121-031502-prod-w7qd/image.db /var/lib/etcd.salvor-20261121-031502-prod-w7qd`"
	if text := string(render(t, Report(c, Options{}).Markdown)); !strings.Contains(text, want) {
		t.Errorf("no %s in\n%s", want, text)
	}
	c.Journal = nil // the plan has not run, so the files do not exist yet
	if text := string(render(t, Report(c, Options{}).Markdown)); strings.Contains(text, "snapshot diff") {
		t.Errorf("got a diff command before anything was moved aside:\n%s", text)
	}
	c.Plan.Source.Host = "cp-2"
	want = "`salvor snapshot diff -o csv " + c.Plan.Source.Path + " /var/lib/etcd`"
	if text := string(render(t, Report(c, Options{}).Markdown)); !strings.Contains(text, want) {
		t.Errorf("snapshot and disk are on the same host; want %s in\n%s", want, text)
	}
}

// If no disk is left, the plan and the report list the running pods that the snapshot lacks. The
// report also names a newer backup.
func TestLossEvidenceFromPodsAndBackups(t *testing.T) {
	w := stories.HealthyControlPlane()
	w.Facts.Config.Kubernetes.Nodes = []cluster.Node{{Host: "hm1"}, {Host: "hm2"}, {Host: "hm3"}}
	w.Restore().Pods = map[string][]string{"hm1": {"11111111"}}
	w.Node("m2").Pods.Value[0] = cluster.RunningPod{Namespace: "shop", Name: "new", UID: "made-since", Created: time.Date(2026, 11, 21, 3, 10, 0, 0, time.UTC), Images: []string{"web:2"}}
	chosen, _ := diagnose.Diagnose(w.Facts).Chosen()
	c := allLost()
	c.Plan.Loss = chosen.Loss
	c.Diagnosis.Candidates = append(c.Diagnosis.Candidates, selection.Candidate{ID: "vault:later", Kind: selection.FromVault, Integrity: selection.Intact, Revision: cluster.Is(c.Plan.Source.Revision.Value + 1)})
	const pod = "shop/new on hm2 (started 2026-11-21 03:10:00 UTC, images web:2)"
	var screen strings.Builder
	if err := Plan(&screen, *c.Plan, Options{}); err != nil || !strings.Contains(screen.String(), pod) {
		t.Errorf("no %s in the plan: %v\n%s", pod, err, &screen)
	}
	text := string(render(t, Report(c, Options{}).Markdown))
	for _, want := range []string{pod, "(1 of 1)", c.Plan.Source.Path + " containers:" + c.Name, c.Plan.Source.Path + " vault:later"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
}

func TestOverwrittenFilesAreReportedAsLost(t *testing.T) {
	c := majorityPassed()
	c.Plan.Loss, c.Plan.Warnings = noLoss(), []i18n.Text{i18n.Stored("velero.overwrites", "shop/data", "monday")}
	for name, write := range map[string]func(io.Writer) error{
		"plan":         func(w io.Writer) error { return Plan(w, *c.Plan, Options{}) },
		"verbose plan": func(w io.Writer) error { return Plan(w, *c.Plan, Options{Verbose: true}) },
		"report":       Report(c, Options{}).Markdown,
	} {
		got := string(render(t, write))
		if !strings.Contains(got, "PVCs are overwritten") {
			t.Errorf("the %s does not mention the overwritten files:\n%s", name, got)
		}
		for _, promise := range []string{"Nothing is lost", "no data is lost", "RPO achieved: 0"} {
			if strings.Contains(got, promise) {
				t.Errorf("the %s says %q:\n%s", name, promise, got)
			}
		}
	}
}
