package quarantine

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

func (s store) addHelmChart() {
	s.put(edit.Ref{Group: "helm.cattle.io", Resource: "helmcharts", Namespace: "kube-system", Name: "traefik"}, "HelmChart", `"spec":{}`)
}

// expectHelmJobs checks which Jobs a member of system:masters can create.
func (c *liveCluster) expectHelmJobs(held bool) {
	c.Helper()
	pod := edit.Object{"restartPolicy": "Never", "containers": []edit.Object{{"name": "helm", "image": "helm"}}}
	for i, labels := range []edit.Object{{"helmcharts.helm.cattle.io/chart": "traefik"}, {"app": "other"}, nil} {
		job := edit.Object{"metadata": edit.Object{"name": "install", "labels": labels}, "spec": edit.Object{"template": edit.Object{"spec": pod}}}
		_, _, err := c.admin.Create(c.Context(), "/apis/batch/v1/namespaces/default/jobs", job, client.WriteOptions{Manager: "test", Dry: true})
		if denied := held && i == 0; denied != client.HasStatus(err, http.StatusForbidden) || !denied && err != nil {
			c.Errorf("a Job with labels %v: got %v, want denied = %t", labels, err, denied)
		}
	}
}

func TestStoppedServersAreNotCordoned(t *testing.T) {
	in := inventory.New()
	for _, name := range []string{"server", "agent"} {
		in.Nodes = append(in.Nodes, inventory.Node{Meta: inventory.Meta{Ref: edit.Ref{Name: name}}})
	}
	if got := UnreachableNodes(t.Context(), in, Present{Embedded: []string{"server"}}); !slices.Equal(got, []string{"agent"}) {
		t.Errorf("got %v, want only the agent", got)
	}
}

func TestEmbeddedControllersThatAreNotHeldAreNamed(t *testing.T) {
	for minor, helmWarning := range map[int]bool{29: true, 36: false} {
		s, now := restored(minor), present()
		s.addHelmChart()
		now.Embedded = []string{"w-1"}
		got := fmt.Sprint(s.quarantine(t, now).Warnings)
		if !strings.Contains(got, "server/manifests") || strings.Contains(got, "HelmCharts") != helmWarning {
			t.Errorf("1.%d: got %s", minor, got)
		}
	}
}
