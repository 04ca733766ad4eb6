package quarantine

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

func (s store) startWebhookBackend() {
	s["/registry/endpointslices/shop/hook"] = []byte(`{"apiVersion":"discovery.k8s.io/v1","kind":"EndpointSlice",
		"metadata":{"namespace":"shop","name":"hook","labels":{"kubernetes.io/service-name":"hook"}},"endpoints":[{"addresses":["10.0.0.1"]}]}`)
}

func (s store) expectWaves(t *testing.T, want ...Wave) {
	t.Helper()
	var got []Wave
	for _, h := range StatusOf(s.inventory(), present().Now).Waves {
		got = append(got, h.Wave)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got suspended waves %v, want %v", got, want)
	}
}

func TestLiftAllUndoesTheQuarantine(t *testing.T) {
	s := restored(36)
	s.quarantine(t, present())
	s.quarantine(t, present()) // a restore of quarantined data must not lose the original values
	s.startWebhookBackend()
	s.lift(t, "all")
	s.expectWaves(t)
	s.expect(t, "Fail", webhook, "webhooks", "name=check", "failurePolicy")
	s.expect(t, "10", webhook, "webhooks", "name=check", "timeoutSeconds")
	s.expect(t, unset, deadNode, "spec", "unschedulable")
	s.expect(t, "ServiceAccount", gcBinding, "subjects", "name=generic-garbage-collector", "kind")
	s.expect(t, "[]", jobPod, "spec", "schedulingGates")
}

func TestLiftReleasesOnlyTheNamedWave(t *testing.T) {
	s := restored(36)
	s.quarantine(t, present())
	expectMessage(t, s.lift(t, string(Jobs)), i18n.Stored("would.start", "shop/invoice"))
	s.expectWaves(t, Storage, Webhooks, Autoscaling, GitOps, Cleanup)
	s.expect(t, gated, oldWriter, "spec", "schedulingGates")
}

func TestOrphanedDiskIsDeletedOnlyIfLiftedByName(t *testing.T) {
	for name, want := range map[string]string{"all": "Retain", "storage": "Retain", "persistentvolumes/orphan": "Delete"} {
		s := restored(36)
		s.quarantine(t, present())
		notes := s.lift(t, name)
		s.expect(t, want, orphanVolume, "spec", "persistentVolumeReclaimPolicy")
		if want == "Delete" {
			expectMessage(t, notes, i18n.Stored("would.delete-disk", "orphan"))
		}
	}
}

func TestWebhookWithoutBackendStaysBypassed(t *testing.T) {
	s := restored(36)
	s.quarantine(t, present())
	expectMessage(t, s.lift(t, "all"), i18n.Stored("quarantine.stays", "validatingwebhookconfigurations/policy", "shop/hook"))
	s.expectWaves(t, Webhooks)
	s.lift(t, "validatingwebhookconfigurations/policy")
	s.expectWaves(t)
}

func TestPodOfAnOlderTemplateStaysGated(t *testing.T) {
	s := restored(36)
	s.put(edit.Ref{Group: "apps", Resource: "statefulsets", Namespace: "shop", Name: "db"}, "StatefulSet", `"status":{"updateRevision":"new"}`)
	s.apply(t, []edit.Edit{{Op: edit.Change, Object: edit.Ref{Resource: "pods", Namespace: "shop", Name: "db-0"}, Fields: []edit.Field{
		edit.Force(json.RawMessage(`[{"kind":"StatefulSet","name":"db","uid":"db"}]`), "metadata", "ownerReferences"),
		edit.Force("old", "metadata", "labels", "controller-revision-hash")}}})
	s.quarantine(t, present())
	notes := s.lift(t, string(Storage))
	s.expect(t, gated, oldWriter, "spec", "schedulingGates")
	expectMessage(t, notes, i18n.Stored("quarantine.outdated", "shop", "db-0"))
	if slices.ContainsFunc(notes, func(n i18n.Text) bool { return n.Key == "would.start" }) {
		t.Errorf("got %q, want no note that the pod starts", notes)
	}
}

func TestLiftKeepsSubjectsThatWereAddedDuringTheQuarantine(t *testing.T) {
	s := restored(29)
	s.quarantine(t, present())
	s.apply(t, []edit.Edit{{Op: edit.Change, Object: edit.Ref{Group: rbac, Resource: "clusterrolebindings", Name: "argocd"},
		Fields: []edit.Field{edit.Force(json.RawMessage(`[{"kind":"User","name":"alice"}]`), "subjects")}}})
	s.lift(t, string(GitOps))
	s.expect(t, "User", argoBinding, "subjects", "name=alice", "kind")
	s.expect(t, "ServiceAccount", argoBinding, "subjects", "name=application-controller", "kind")
}

func TestLiftRejectsAnUnknownName(t *testing.T) {
	if liftings, _, err := Lift(restored(36).inventory(), []string{"jobs", "pods/shop/web"}, present().Now); err == nil {
		t.Errorf("got %v, want an error", liftings)
	}
}

func TestCronJobIsDueInItsOwnTimeZone(t *testing.T) {
	now := present().Now // 12:00 UTC
	for _, c := range []struct {
		schedule, zone string
		want           bool
	}{
		{"0 11 * * *", "", true},
		{"0 19 * * *", "", false},
		{"0 19 * * *", "Asia/Shanghai", true},
		{"0 11 * * *", "Asia/Shanghai", false},
		{"invalid", "", true},
	} {
		if got := missedRun(inventory.CronJob{Schedule: c.schedule, Zone: c.zone, Last: now.Add(-2 * time.Hour)}, now); got != c.want {
			t.Errorf("%q in zone %q: got due %t, want %t", c.schedule, c.zone, got, c.want)
		}
	}
}
