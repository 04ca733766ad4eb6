package recreate

import (
	"testing"

	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestHazardOf(t *testing.T) {
	for _, x := range []struct {
		group, kind, fields string
		want                Hazard
	}{
		{"", "PersistentVolumeClaim", `"spec":{}`, ""},
		{"", "PersistentVolumeClaim", `"spec":{"volumeName":"a"}`, HazardVolume},
		{"", "Pod", `"spec":{"volumes":[{"name":"a","nfs":{}}]}`, HazardVolume},
		{"", "Pod", `"spec":{"volumes":[{"name":"a","iscsi":{"readOnly":true}}]}`, HazardVolume},
		{"", "Pod", `"spec":{"volumes":[{"name":"a","csi":{"readOnly":true}},{"name":"b","emptyDir":{}}]}`, ""},
		{"", "Pod", `"spec":{"containers":[{"image":"example/external-dns:1"}]}`, HazardCloud},
		{"storage.k8s.io", "StorageClass", `"parameters":{"subDir":"${pvc.metadata.name}"}`, HazardVolume},
		{"storage.k8s.io", "StorageClass", `"parameters":{"subDir":"${pv.metadata.name}"}`, ""},
		{"", "Service", `"spec":{"type":"LoadBalancer"},"metadata":{"annotations":{"meta.helm.sh/release-name":"a"}}`, ""},
		{"", "Service", `"spec":{"type":"LoadBalancer"},"metadata":{"annotations":{"cloud.example/balancer-id":"a"}}`, HazardAddress},
		{"", "Service", `"spec":{"externalIPs":["192.0.2.1"]}`, HazardAddress},
		{"networking.k8s.io", "Ingress", `"spec":{"rules":[{"host":"shop.example"}]}`, HazardAddress},
		{"", "ServiceAccount", `"metadata":{"annotations":{"eks.amazonaws.com/role-arn":"a"}}`, HazardCloud},
		{"elbv2.k8s.aws", "TargetGroupBinding", `"spec":{}`, HazardAddress},
		{"rds.services.k8s.aws", "DBInstance", `"spec":{}`, HazardCloud},
		{"example.org", "Widget", `"spec":{}`, ""},
		{"example.org", "Widget", `"metadata":{"finalizers":["a"]}`, HazardFinalizer},
		{worklist.SnapshotGroup, "VolumeSnapshot", `"metadata":{"finalizers":["a"]}`, ""},
	} {
		o := parseObject(t, x.group, `{"kind":"`+x.kind+`",`+x.fields+`}`)
		if got := HazardOf(o); got != x.want {
			t.Errorf("%s %s: got %q, want %q", x.kind, x.fields, got, x.want)
		}
		if pause(o) && HazardOf(o) != "" {
			t.Errorf("%s is still a hazard when it is paused: %v", x.kind, o.Body)
		}
	}
}

func TestWritesHostPath(t *testing.T) {
	const volumes = `"volumes":[{"name":"host","hostPath":{"path":"/data"}},{"name":"tmp","emptyDir":{}}]`
	for containers, want := range map[string]bool{
		`"containers":[{"volumeMounts":[{"name":"host"}]}]`:                                true,
		`"initContainers":[{"volumeMounts":[{"name":"host"}]}]`:                            true,
		`"containers":[{"volumeMounts":[{"name":"host","readOnly":true},{"name":"tmp"}]}]`: false,
	} {
		o := parseObject(t, "", `{"kind":"Pod","spec":{`+volumes+`,`+containers+`}}`)
		if got := WritesHostPath(o); got != want {
			t.Errorf("%s: got %t, want %t", containers, got, want)
		}
	}
}
