package apiprobe

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// probeTimeout limits one of a pod's probes. A slower pod is left to its kubelet.
const probeTimeout = 2 * time.Second

// probeStaticPods returns the node's static pods that only await their kubelet's probes, and pass them now.
// With kubeadm's settings, a kubelet sends the first probe up to 10s after it is due.
func probeStaticPods(ctx context.Context, c *client.Client, node string) []string {
	ctx, cancel := context.WithTimeout(ctx, requestsTimeout)
	defer cancel()
	pods, _ := c.ActivePodsOn(ctx, node) // without them, only the kubelet's verdict counts
	ids := wait.Parallel(pods, func(o corev1.Pod) string {
		if p, ok := typed.PodOf(&o); ok && p.AwaitsProbes && passesAll(ctx, o) {
			return p.ID()
		}
		return ""
	})
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" })
}

// passesAll sends the startup and readiness probes of a pod that awaits them. Like a kubelet, it observes their
// initial delay, which a program that keeps crashing does not outlast.
func passesAll(ctx context.Context, o corev1.Pod) bool {
	for _, c := range o.Spec.Containers {
		i := slices.IndexFunc(o.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Name == c.Name })
		if i < 0 {
			return false
		}
		age := time.Since(o.Status.ContainerStatuses[i].State.Running.StartedAt.Time)
		for _, p := range []*corev1.Probe{c.StartupProbe, c.ReadinessProbe} {
			if p != nil && (age < time.Duration(p.InitialDelaySeconds)*time.Second || !passes(ctx, p, c, o.Status.PodIP)) {
				return false
			}
		}
	}
	return true
}

// passes makes a probe's request as a kubelet does.
func passes(ctx context.Context, p *corev1.Probe, c corev1.Container, podIP string) bool {
	get := p.HTTPGet
	ctx, cancel := context.WithTimeout(ctx, min(probeTimeout, time.Duration(max(1, p.TimeoutSeconds))*time.Second))
	defer cancel()
	address := net.JoinHostPort(cmp.Or(get.Host, podIP), portOf(get.Port, c))
	url := strings.ToLower(string(cmp.Or(get.Scheme, corev1.URISchemeHTTP))) + "://" + address + "/" + strings.TrimPrefix(get.Path, "/")
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	//nolint:gosec // a kubelet does not verify the certificate either, and no secret is sent
	res, err := (&http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}).RoundTrip(req)
	return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK
}

// portOf resolves the name of a container's port.
func portOf(port intstr.IntOrString, c corev1.Container) string {
	for _, p := range c.Ports {
		if port.Type == intstr.String && p.Name == port.StrVal {
			return strconv.Itoa(int(p.ContainerPort))
		}
	}
	return port.String()
}
