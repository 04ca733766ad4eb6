package workloads

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestOnlyANodesOwnSandboxFailureCounts(t *testing.T) {
	const (
		network = `rpc error: code = Unknown desc = failed to setup network for sandbox "x": plugin type="bridge" failed (add): no free address`
		multus  = `failed to setup network for sandbox "x": cannot find a network-attachment-definition (storage)`
		pause   = `failed to pull image "registry.test/pause:0.1": not found`
		memory  = `runc create failed: container init was OOM-killed (memory limit too low?)`
	)
	now := time.Now()
	failing := func(message string, attempts int, ago time.Duration, pods ...string) (all []cluster.SandboxFailure) {
		for _, p := range pods {
			for i := range attempts {
				at := now.Add(-ago - time.Duration(i)*15*time.Second)
				all = append(all, cluster.SandboxFailure{Node: "n", Pod: p, Error: message, Attempts: 1, First: at, Last: at})
			}
		}
		return all
	}
	pod := func(id, ip string, age time.Duration) corev1.Pod {
		namespace, name, _ := strings.Cut(id, "/")
		owner, _, _ := strings.Cut(name, "-")
		return corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, GenerateName: owner + "-"},
			Status: corev1.PodStatus{PodIP: ip, StartTime: &metav1.Time{Time: now.Add(-age)}}}
	}
	web1, web2, db, dns := pod("shop/web-1", "", time.Hour), pod("shop/web-2", "", time.Hour), pod("shop/db-1", "", time.Hour), pod("kube-system/dns-1", "", time.Hour)
	onHost := pod("shop/agent-1", "10.0.0.1", time.Second)
	onHost.Spec.HostNetwork = true
	proxy := pod("kube-system/proxy-1", "10.0.0.1", time.Hour)
	proxy.Spec.HostNetwork = true
	running := proxy
	running.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	twoNetworks := web1
	twoNetworks.Annotations = map[string]string{"k8s.v1.cni.cncf.io/networks": "storage"}
	for name, c := range map[string]struct {
		attempts []cluster.SandboxFailure
		pods     []corev1.Pod
		want     int
	}{
		"the network plugin fails":          {failing(network, 3, 0, "shop/web-1"), []corev1.Pod{web1}, 3},
		"its first failure":                 {failing(network, 1, 0, "shop/web-1"), []corev1.Pod{web1}, 1},
		"beside a pod from before":          {failing(network, 3, 0, "shop/web-1"), []corev1.Pod{web1, pod("shop/db-1", "10.244.0.5", time.Hour)}, 3},
		"beside a new pod on the host":      {failing(network, 3, 0, "shop/web-1"), []corev1.Pod{web1, onHost}, 3},
		"another pod has started since":     {failing(network, 3, 0, "shop/web-1"), []corev1.Pod{web1, pod("shop/db-1", "10.244.0.5", time.Second)}, 0},
		"the pod has its address now":       {failing(network, 3, 0, "shop/web-1"), []corev1.Pod{pod("shop/web-1", "10.244.0.6", time.Hour)}, 0},
		"an application's own network":      {failing(multus, 3, 0, "shop/web-1", "shop/web-2"), []corev1.Pod{web1, web2}, 0},
		"a pod with a second network":       {failing(network, 3, 0, "shop/web-1"), []corev1.Pod{twoNetworks}, 0},
		"an application's own limit":        {failing(memory, 3, 0, "shop/web-1", "shop/web-2"), []corev1.Pod{web1, web2}, 0},
		"the sandbox image is missing":      {failing(pause, 3, 0, "shop/web-1"), []corev1.Pod{web1}, 3},
		"it has a short name":               {failing(`failed to get sandbox image "rancher/mirrored-pause:3.6": not found`, 3, 0, "shop/web-1"), []corev1.Pod{web1}, 3},
		"it has a digest":                   {failing(`failed to pull image "registry.test/pause@sha256:0a": not found`, 3, 0, "shop/web-1"), []corev1.Pod{web1}, 3},
		"two applications":                  {failing(memory, 3, 0, "shop/web-1", "shop/db-1"), []corev1.Pod{web1, db}, 3},
		"a system pod on the host":          {failing(memory, 3, 0, "kube-system/proxy-1"), []corev1.Pod{proxy}, 3},
		"it runs now":                       {failing(memory, 3, 0, "kube-system/proxy-1"), []corev1.Pod{running}, 0},
		"a system pod":                      {failing(memory, 3, 0, "kube-system/dns-1"), []corev1.Pod{dns}, 3},
		"a pod that has just been deleted":  {failing(network, 3, 10*time.Second, "shop/web-1"), nil, 3},
		"a pod that was deleted long ago":   {failing(network, 3, 70*time.Second, "shop/web-1"), nil, 0},
		"a pod that was deleted as it came": {failing(network, 1, 0, "shop/web-1"), nil, 0},
		"a retry that overtook the first":   {failing("failed to reserve sandbox name", 3, 0, "kube-system/dns-1"), []corev1.Pod{dns}, 0},
	} {
		got := append(NodeFailure(c.attempts, c.pods, now), cluster.SandboxFailure{})[0]
		if got.Attempts != c.want || strings.Contains(got.Error, "rpc error") {
			t.Errorf("%s: got %+v, want %d attempts and only the cause", name, got, c.want)
		}
	}
}
