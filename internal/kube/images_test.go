package kube_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/kube/typed"
)

func TestImages(t *testing.T) {
	c := codec(t)
	pod := corev1.PodTemplateSpec{Spec: corev1.PodSpec{
		InitContainers: []corev1.Container{{Image: "setup:1"}}, Containers: []corev1.Container{{Image: "web:1"}, {Image: "setup:1"}},
	}}
	want := []string{"setup:1", "web:1"}
	for _, o := range []runtime.Object{
		&corev1.Pod{Spec: pod.Spec}, &corev1.PodTemplate{Template: pod}, &corev1.ReplicationController{Spec: corev1.ReplicationControllerSpec{Template: &pod}},
		&appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: pod}}, &appsv1.ReplicaSet{Spec: appsv1.ReplicaSetSpec{Template: pod}},
		&appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Template: pod}}, &appsv1.DaemonSet{Spec: appsv1.DaemonSetSpec{Template: pod}},
	} {
		value, err := c.Encode(o)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, typed.Images(value)); diff != "" {
			t.Errorf("%T (-want +got):\n%s", o, diff)
		}
	}
	for value, want := range map[string][]string{
		`{"kind":"Rollout","spec":{"template":{"spec":{"containers":[{"image":"web:1"}]}}}}`:                          {"web:1"},
		`{"kind":"CronJob","spec":{"jobTemplate":{"spec":{"template":{"spec":{"containers":[{"image":"web:1"}]}}}}}}`: {"web:1"},
		`{"kind":"Pod","spec":{"containers":[{"image":"web:1"}]}}`:                                                    {"web:1"},
		`{"kind":"Page","spec":{"template":"a text"}}`:                                                                nil,
		"k8s:enc:aescbc:v1:key1:x": nil,
		"k8s\x00broken":            nil,
		"":                         nil,
	} {
		if diff := cmp.Diff(want, typed.Images([]byte(value))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", value, diff)
		}
	}
}
