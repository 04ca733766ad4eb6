package e2e

import (
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
)

// TestProtectDeployment treats the lab as a managed cluster. The agent runs as a Deployment under the Pod
// Security Standard "restricted". An upgrade to an image that crashes is rolled back, and a Secret that
// only the new pod can have backed up is restored.
func TestProtectDeployment(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := cleanLab(t)
	b.logPodsOnFailure("salvor")
	b.connectPodsToHost()
	webhook, events := b.webhook()
	b.kubectl("create namespace salvor")
	b.kubectl("label namespace salvor pod-security.kubernetes.io/enforce=restricted")
	b.expect(0, "protect --yes --verbose=false --kubeconfig "+state.Kubeconfig()+" --image "+b.importSalvor(podHost)+
		" --target s3://plane/prod?profile=salvor&endpoint="+b.bucket()+" --webhook "+webhook, "is protected")
	b.expect(0, "protect --yes", "up to date")
	b.kubectl("-n salvor exec deployment/salvor-agent -- /salvor setup agent --test-webhook")
	if got := events(); len(got) != 2 {
		t.Errorf("got the alerts %q, want one test from protect and one from the pod", got)
	}

	b.expect(20, "protect --yes --verbose=false --image "+build.Image("coredns", "v"+build.CoreDNS), "the agent's pod cannot start", "extra command line arguments")
	b.kubectl("create secret generic db --from-literal=password=sesame")
	original := b.kubectl("get secret db -o jsonpath={.data}")
	b.expect(0, "rollback --yes "+b.caseDir())
	b.kubectl("-n salvor rollout status deployment/salvor-agent --timeout=6m")
	b.kubectl("delete secret db")
	b.expect(0, "undelete secret/db -n default --source vault:newest --yes")
	if got := b.kubectl("get secret db -o jsonpath={.data}"); got != original {
		t.Errorf("the restored Secret has %s, want %s", got, original)
	}

	b.expect(0, "protect --remove --yes")
	b.awaitKubectl("-n salvor get deployments,pods,secrets", "No resources")
}
