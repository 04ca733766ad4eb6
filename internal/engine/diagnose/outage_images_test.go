package diagnose_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestOnlyExportableImagesAreCopied(t *testing.T) {
	const api, pause = "kube-apiserver", cluster.SandboxImage
	for name, c := range map[string]struct {
		missing    []string
		exportable map[string]string // the member whose host can export a pod's image
		copies     string
		pull       string
	}{
		"the last host has layers": {[]string{api}, map[string]string{api: "m3"}, "[{registry.k8s.io/kube-apiserver:v1 hm3}]", ""},
		"layers are discarded":     {[]string{api}, nil, "[]", "crictl pull registry.k8s.io/kube-apiserver:v1"},
		"a copy is not enough":     {[]string{api, pause}, map[string]string{api: "m2"}, "[]", "crictl pull registry.k8s.io/pause:3.10"},
		"another pod must wait": {[]string{api, "kube-scheduler"}, map[string]string{api: "m2"},
			"[{registry.k8s.io/kube-apiserver:v1 hm2}]", "crictl pull registry.k8s.io/kube-scheduler:v1"},
	} {
		w := stories.HealthyControlPlane().WithPrograms()
		w.Node("m1").Setup.Value.Programs[3].Since = time.Time{}
		*w.API("m1") = cluster.APIServer{URL: w.API("m1").URL, Direct: true, Layer: cluster.LayerNone}
		for _, pod := range c.missing {
			w.Image("m1", pod).Present = false
			delete(w.Kube("m1").Running.Value, pod)
		}
		for pod, member := range c.exportable {
			w.Image(member, pod).Exportable = true
		}
		d := diagnose.Diagnose(w.Facts)
		if len(d.Outages) != 1 {
			t.Fatalf("%s: got the outages %+v, want one", name, d.Outages)
		}
		o := d.Outages[0]
		if fmt.Sprint(o.Images) != c.copies || len(o.Repair) != len(o.Images) || !strings.Contains(fmt.Sprint(o.Manual), c.pull) || c.pull == "" && len(o.Manual) > 0 {
			t.Errorf("%s: got the copies %v and the advice %v, want %s and %q", name, o.Images, o.Manual, c.copies, c.pull)
		}
	}
}
