package e2e

import (
	"regexp"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
)

// TestIngress runs the canary through Traefik: while it is healthy, while it is frozen, which a restart
// repairs, and while it ignores the canary's Ingress, which must fail the check.
func TestIngress(t *testing.T) {
	labtest.Only(t, "kubeadm")
	const verify, awaitTraefik = "verify --canary --yes", "-n traefik rollout status deployment/traefik --timeout=6m"
	b := cleanLab(t)
	b.logPodsOnFailure("traefik")
	b.createFrom("traefik.yaml", "traefik", b.importImage((*build.Builder).SaveTraefik, podHost))
	b.kubectl(awaitTraefik)
	b.init()
	b.expect(0, verify, "→ DNS → Ingress works", "Restarted: –")
	if log := b.kubectl("-n traefik logs deployment/traefik"); !regexp.MustCompile(`" 200 .*kube-system-salvor-`).MatchString(log) {
		t.Errorf("want a request to the canary in Traefik's access log, got:\n%s", lastLines(log, 10))
	}

	b.shell(podHost, "kill -STOP $(pidof traefik)")
	b.expect(0, verify, "→ Ingress works", "Restarted: traefik/traefik-", "Not tested: –")

	b.kubectl("-n traefik set env deployment/traefik WATCH=default")
	b.kubectl(awaitTraefik)
	b.expect(13, verify+" --verbose=false", "stuck at ingress", "ingress controller in namespace traefik", "status 404", "same as on")
	b.awaitKubectl("-n kube-system get all,ingresses,networkpolicies -l salvor-canary", "No resources")
}
