package recreate

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestConsequences(t *testing.T) {
	volume, set := worklist.Ref{Kind: "PersistentVolume", Name: "v"}, worklist.Ref{Group: "apps", Kind: "StatefulSet", Name: "db"}
	policy := func(policy, phase string) string {
		return fmt.Sprintf(`{"spec": {"persistentVolumeReclaimPolicy": %q}, "status": {"phase": %q}}`, policy, phase)
	}
	scaled := func(start, replicas int, policy string) string {
		return fmt.Sprintf(`{"spec": {"ordinals": {"start": %d}, "replicas": %d, "persistentVolumeClaimRetentionPolicy": {%s},
			"volumeClaimTemplates": [{"metadata": {"name": "data"}}]}}`, start, replicas, policy)
	}
	const deletes = `"whenScaled": "Delete"`
	for name, c := range map[string]struct {
		ref                worklist.Ref
		from, to, destroys string
	}{
		"a released volume":       {volume, policy("Retain", "Released"), policy("Delete", "Released"), "the disk"},
		"a recycled volume":       {volume, policy("Retain", "Failed"), policy("Recycle", "Failed"), "the disk"},
		"a bound volume":          {volume, policy("Retain", "Bound"), policy("Delete", "Bound"), ""},
		"a retained volume":       {volume, policy("Delete", "Released"), policy("Retain", "Released"), ""},
		"a deleted volume":        {volume, policy("Retain", "Bound"), "", "any data"},
		"fewer replicas":          {set, scaled(0, 3, deletes), scaled(0, 1, deletes), "PVCs data-db-1, data-db-2 of"},
		"another first ordinal":   {set, scaled(0, 2, deletes), scaled(1, 2, deletes), "PVCs data-db-0 of"},
		"the policy comes back":   {set, scaled(0, 2, ""), scaled(0, 1, deletes), "PVCs data-db-1 of"},
		"more replicas":           {set, scaled(0, 1, deletes), scaled(0, 3, deletes), ""},
		"retained PVCs":           {set, scaled(0, 3, deletes), scaled(0, 1, ""), ""},
		"a deletion with PVCs":    {set, scaled(0, 1, `"whenDeleted": "Delete"`), "", "any data"},
		"a deletion without them": {set, scaled(0, 1, deletes), "", ""},
	} {
		from, _ := Decode([]byte(c.from))
		to, _ := Decode([]byte(c.to)) // nil for a deletion
		wantDestroyed(t, name, Write{Ref: c.ref, Edit: Edit{from, to}}, surroundings{}, c.destroys)
	}
}

func wantDestroyed(t *testing.T, name string, w Write, near surroundings, want string) {
	t.Helper()
	got := w.destroys(near).String()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestConsequencesOfOtherObjects(t *testing.T) {
	body := func(format string, args ...any) map[string]any {
		o, err := Decode(fmt.Appendf(nil, format, args...))
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	set := func(replicas int, policy string) map[string]any {
		return body(`{"spec": {"replicas": %d, "persistentVolumeClaimRetentionPolicy": {"whenScaled": %q}, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]}}`, replicas, policy)
	}
	limits := func(minimum, maximum, load int) map[string]any {
		return body(`{"spec": {"minReplicas": %d, "maxReplicas": %d, "targetCPUUtilizationPercentage": %d}}`, minimum, maximum, load)
	}
	volume := func(policy string) map[string]any {
		return body(`{"spec": {"persistentVolumeReclaimPolicy": %q, "claimRef": {"name": "data", "uid": "1"}}, "status": {"phase": "Bound"}}`, policy)
	}
	db := worklist.Ref{Group: "apps", Kind: "StatefulSet", Name: "db"}
	scale := func(from, to map[string]any) Write { return Write{Ref: db, Edit: Edit{from, to}} }
	autoscale := func(from, to map[string]any) Write { return Write{Edit: Edit{from, to}} }
	under := func(from, to map[string]any) surroundings {
		return surroundings{autoscalers: []Write{autoscale(from, to)}, claims: map[string]map[string]any{"data-db-1": {}}}
	}
	claim := func(metadata string) surroundings {
		return surroundings{claims: map[string]map[string]any{"data": body(`{"metadata": {%s}}`, metadata)}}
	}
	three := surroundings{target: Object{Ref: db, Body: set(3, "Delete")}}
	orphans := surroundings{claims: map[string]map[string]any{"data-db-1": {}, "data-db-2": {}}, pods: map[string]map[string]any{"db-1": {}}}
	reclaim := Write{Ref: worklist.Ref{Kind: "PersistentVolume"}, Edit: Edit{volume("Retain"), volume("Delete")}}
	deletion := Write{Ref: worklist.Ref{Kind: "Pod", Name: "job"}, Edit: Edit{From: body(`{"metadata": {"uid": "7"}}`)}}
	throughSet := func(owner string) surroundings {
		near := claim(`"ownerReferences": [{"uid": "9"}]`)
		near.owners = []map[string]any{body(`{"metadata": {"uid": "9", "ownerReferences": [{"uid": %q}]}}`, owner)}
		return near
	}
	withTarget := func(to map[string]any) Write { return Write{Edit: Edit{To: to}, WithTarget: true} }
	restoredUnder := func(autoscaler Write) surroundings {
		return surroundings{autoscalers: []Write{autoscaler}, restored: []string{"data-db-0", "data-db-1", "data-db-7", "data-other-2"}}
	}
	returns := func(deleted, to map[string]any) Write { return Write{Edit: Edit{To: to}, AsDeleted: deleted} }
	recreation := func(service string) Write {
		const spec = `{"spec": {"serviceName": %q, "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"}}}`
		return Write{Ref: db, Edit: Edit{body(spec, "db"), body(spec, service)}, Recreates: true}
	}
	for name, c := range map[string]struct {
		w        Write
		near     surroundings
		destroys string
	}{
		"a lower maximum":             {autoscale(limits(1, 5, 50), limits(1, 2, 50)), three, "PVCs data-db-2 of"},
		"a maximum that suffices":     {autoscale(limits(1, 5, 50), limits(1, 3, 50)), three, ""},
		"a lower minimum":             {autoscale(limits(3, 5, 50), limits(1, 5, 50)), three, "PVCs data-db-1, data-db-2 of"},
		"a higher minimum":            {autoscale(limits(1, 5, 50), limits(2, 5, 50)), three, ""},
		"another load":                {autoscale(limits(2, 5, 50), limits(2, 5, 90)), three, "PVCs data-db-2 of"},
		"a new autoscaler":            {autoscale(nil, limits(2, 5, 50)), three, "PVCs data-db-2 of"},
		"a target that retains":       {autoscale(nil, limits(1, 1, 50)), surroundings{target: Object{Ref: db, Body: set(3, "Retain")}}, ""},
		"the policy and the maximum":  {scale(set(3, "Retain"), set(3, "Delete")), under(limits(1, 3, 50), limits(1, 2, 50)), "PVCs data-db-2 of"},
		"the policy alone":            {scale(set(3, "Retain"), set(3, "Delete")), under(limits(1, 3, 50), limits(1, 3, 50)), ""},
		"replicas above the maximum":  {scale(set(0, "Delete"), set(3, "Delete")), under(limits(1, 1, 50), limits(1, 1, 50)), "PVCs data-db-1 of"},
		"pods that are adopted":       {scale(nil, set(1, "Delete")), orphans, "PVCs data-db-1 of"},
		"a smaller successor":         {Write{Ref: db, Edit: Edit{set(2, "Delete"), set(1, "Delete")}, Recreates: true}, surroundings{}, "PVCs data-db-1 of"},
		"a PVC that is in use":        {reclaim, claim(`"uid": "1"`), ""},
		"a PVC that is being deleted": {reclaim, claim(`"uid": "1", "deletionTimestamp": "2026-01-02T00:00:00Z"`), "the disk"},
		"another PVC of that name":    {reclaim, claim(`"uid": "2"`), "the disk"},
		"the owner of a PVC":          {deletion, claim(`"ownerReferences": [{"uid": "7"}]`), "PVCs data of Pod job"},
		"the neighbor of a PVC":       {deletion, claim(`"ownerReferences": [{"uid": "8"}]`), ""},
		"the owner of a set":          {deletion, throughSet("7"), "PVCs data of Pod job"},
		"the neighbor of a set":       {deletion, throughSet("8"), ""},
		"a set with its autoscaler":   {scale(nil, set(3, "Delete")), under(nil, limits(1, 5, 50)), "PVCs data-db-1 of"},
		"both, without earlier PVCs":  {scale(nil, set(3, "Delete")), surroundings{autoscalers: []Write{autoscale(nil, limits(1, 5, 50))}}, ""},
		"all three as they were":      {scale(nil, set(3, "Delete")), restoredUnder(returns(nil, limits(1, 5, 50))), ""},
		"all three, a higher maximum": {scale(nil, set(3, "Delete")), restoredUnder(returns(limits(1, 4, 50), limits(1, 5, 50))), ""},
		"all three, a lower minimum":  {scale(nil, set(3, "Delete")), restoredUnder(returns(limits(3, 5, 50), limits(1, 5, 50))), "PVCs data-db-1 of"},
		"all three, a lower maximum":  {scale(nil, set(3, "Delete")), restoredUnder(returns(limits(1, 5, 50), limits(1, 1, 50))), "PVCs data-db-1 of"},
		"all three, another load":     {scale(nil, set(3, "Delete")), restoredUnder(returns(limits(1, 5, 50), limits(1, 5, 90))), "PVCs data-db-1 of"},
		"all three, an unknown past":  {scale(nil, set(3, "Delete")), restoredUnder(returns(body("{}"), limits(1, 5, 50))), "PVCs data-db-1 of"},
		"two, and an edited one":      {scale(nil, set(3, "Delete")), restoredUnder(autoscale(limits(3, 5, 50), limits(1, 5, 50))), "PVCs data-db-1 of"},
		"a set above its maximum":     {scale(nil, set(3, "Delete")), under(nil, limits(1, 1, 50)), "PVCs data-db-1 of"},
		"a set with an edited one":    {scale(nil, set(3, "Delete")), under(limits(3, 5, 50), limits(1, 5, 50)), "PVCs data-db-1 of"},
		"an edit with a new one":      {scale(set(3, "Retain"), set(3, "Delete")), under(nil, limits(2, 5, 50)), "PVCs data-db-2 of"},
		"an autoscaler after its set": {withTarget(limits(1, 5, 50)), three, ""},
		"a low maximum after its set": {withTarget(limits(1, 2, 50)), three, "PVCs data-db-2 of"},
		"an orphaning recreation":     {recreation("db"), surroundings{}, ""},
		"a cascading recreation":      {recreation("other"), surroundings{}, "any data"},
	} {
		wantDestroyed(t, name, c.w, c.near, c.destroys)
	}
}

func TestRefusedCheckIsAPossibleLoss(t *testing.T) {
	for status, isLoss := range map[int]bool{http.StatusForbidden: true, http.StatusBadRequest: false} {
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(server.Close)
		path := filepath.Join(t.TempDir(), "kubeconfig")
		config := fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Config", "current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
			"clusters": [{"name": "a", "cluster": {"server": %q, "insecure-skip-tls-verify": true}}], "users": [{"name": "a", "user": {"token": "test"}}]}`, server.URL)
		if err := os.WriteFile(path, config, 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := client.Open(path, server.URL)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		data, err := NewAPI(c).Destroys(t.Context(), Write{Ref: worklist.Ref{Kind: "ConfigMap", Namespace: "shop", Name: "a"}})
		if (err == nil) != isLoss || strings.Contains(data.String(), "any data that depends on ConfigMap shop/a") != isLoss {
			t.Errorf("status %d: got %q, %v", status, data, err)
		}
	}
}
