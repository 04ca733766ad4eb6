package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/lab/tell"
	"github.com/salvor-project/salvor/test/wait"
)

const (
	oldKubernetes, oldMinor = build.Kubernetes131, "1.31"
	newKubernetes, newMinor = build.Kubernetes132, "1.32"

	manifestDir  = "/etc/kubernetes/manifests"
	kubeletFiles = "/var/lib/kubelet/config.yaml " + kubeletFlags
)

// kubeadm 1.32 does not know the lab's CoreDNS version. That fails two preflight checks, and the phase that
// upgrades CoreDNS after the last control plane node. The preflight Job times out too, because the lab's
// pause binary has no -v flag.
const (
	upgradeApply = "kubeadm upgrade apply v" + newKubernetes + " --yes --ignore-preflight-errors=all"
	upgradeNode  = "kubeadm upgrade node --ignore-preflight-errors=all --skip-phases=addon/coredns"
)

// controlPlanePrograms returns the static pods that have the version of Kubernetes.
func controlPlanePrograms() []string {
	return []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"}
}

// upgradeBench is a protected cluster that kubeadm can upgrade, with a ledger that keeps writing.
type upgradeBench struct {
	*bench
	begin time.Time
	// versions holds the version that each process should have now.
	versions map[nodeProcess]string
	// etcdTarget is the version of etcd that kubeadm installs.
	etcdTarget string
	// beforeUpgrade lists the writes that were acknowledged before kubeadm started.
	beforeUpgrade []string
	// fileChecks compare the files that a downgrade restores with their content before the upgrade.
	fileChecks []func()
}

type nodeProcess struct{ host, program string }

// newUpgradeBench gives some nodes the new kubeadm and images. It skips the test unless the lab runs the old version.
func newUpgradeBench(t *testing.T, hosts ...string) *upgradeBench {
	t.Helper()
	labtest.Only(t, "kubeadm")
	if !strings.HasPrefix(labtest.Kubernetes(), oldMinor) {
		t.Skip("applies to Kubernetes " + oldMinor + " only")
	}
	u := &upgradeBench{begin: time.Now(), versions: map[nodeProcess]string{}}
	u.bench = cleanLab(t)
	u.etcdTarget = u.lab.Etcd

	u.stage("install the new kubeadm and images")
	u.importComponent("kube-proxy", newKubernetes, hosts)
	planes := slices.DeleteFunc(u.controlPlanes(), func(host string) bool { return !slices.Contains(hosts, host) })
	for _, name := range controlPlanePrograms() {
		u.importComponent(name, newKubernetes, planes)
	}
	for _, host := range hosts {
		u.installProgram(host, "kubeadm", newKubernetes)
	}
	for _, m := range u.lab.Nodes() {
		u.tagImage(m.Name, build.PauseImage(), build.Image("pause", "3.10")) // kubeadm would try to pull it
		u.expectVersion(m.Name, oldKubernetes, "kubelet")
	}
	u.expectOldControlPlane()

	u.stage("protect the cluster")
	u.workload()
	u.protectAndRecord(u.controlPlanes()...)
	u.ledger = newLedger(u.bench)
	for _, host := range u.controlPlanes() {
		// A rebuild may change etcd's flags, so only its version is checked.
		u.fileChecks = append(u.fileChecks, u.rememberFiles(host, kubeletFiles+" "+manifestDir+"/kube-*.yaml"))
	}
	return u
}

// stage marks the start of a part of the test in its log.
func (u *upgradeBench) stage(name string) {
	u.Helper()
	u.Logf("======== %s (after %.0f s) ========", name, time.Since(u.begin).Seconds())
}

// eventually is like until, but gives up sooner and lets the test continue.
func (u *upgradeBench) eventually(what string, check func() error) {
	u.Helper()
	if err := (wait.Poller{Interval: time.Second, StallLimit: 90 * time.Second}).Poll(u.ctx, check); err != nil {
		u.Errorf("waiting for %s: %v", what, err)
	}
}

func (u *upgradeBench) importComponent(name, version string, hosts []string) {
	u.Helper()
	u.importImage(func(b *build.Builder, ctx context.Context, to string) (string, error) {
		return b.SaveComponent(ctx, name, version, to)
	}, hosts...)
}

func (u *upgradeBench) tagImage(host, from, to string) {
	u.Helper()
	u.shell(host, "ctr -n k8s.io images tag "+from+" "+to)
}

// removeImage removes an image under all its names. These include its ID, which would keep its content.
func (u *upgradeBench) removeImage(host, image string) {
	u.Helper()
	u.shell(host, `set -e; export CONTAINERD_NAMESPACE=k8s.io
		digest=$(ctr images ls | awk '$1 == "`+image+`" {print $3}')
		ctr images rm --sync $(ctr images ls | awk -v digest="$digest" '$3 == digest {print $1}')
		! ctr images ls -q | grep -Fx `+image)
}

// installProgram replaces a node's kubeadm or kubelet, as a package manager would.
func (u *upgradeBench) installProgram(host, name, version string) {
	u.Helper()
	builder, err := build.New(tell.New(io.Discard))
	u.must(err)
	path, err := builder.NodeProgram(u.ctx, version, name)
	u.must(err)
	program, err := os.ReadFile(path)
	u.must(err)
	m, err := u.lab.Find(host)
	u.must(err)
	u.must(state.Site().Write(m, "/usr/bin/"+name, string(program), 0o755))
}

// installKubelet replaces and restarts a kubelet, and waits until its Node has the version.
func (u *upgradeBench) installKubelet(host, version string) {
	u.Helper()
	u.installProgram(host, "kubelet", version)
	u.shell(host, "systemctl restart kubelet")
	u.expectVersion(host, version, "kubelet")
	u.awaitKubectl("get node "+host+" -o jsonpath={.status.nodeInfo.kubeletVersion}", version)
}

// configureEtcd makes kubeadm install another version of etcd. kubeadm takes the image tag from its
// ConfigMap. The change precedes the upgrade, so it survives a downgrade.
func (u *upgradeBench) configureEtcd(version string) {
	u.Helper()
	u.importComponent("etcd", version, u.controlPlanes())
	u.shell("cp-1", fmt.Sprintf(`set -eo pipefail; export KUBECONFIG=/etc/kubernetes/admin.conf
		kubectl -n kube-system get configmap kubeadm-config -o json | sed 's/imageTag: %s/imageTag: %s/' | kubectl replace --validate=false -f -
		kubectl -n kube-system get configmap kubeadm-config -o json | grep -F 'imageTag: %[2]s'`, u.lab.Etcd, version))
	u.etcdTarget = version
}

// startUpgrade starts a guarded upgrade of cp-1, and waits until kubeadm runs. It returns kubeadm's PID there.
func (u *upgradeBench) startUpgrade() (guard *salvorRun, pid string) {
	u.Helper()
	guard = u.start(append([]string{"backup", "guard", "--", "ssh", "-F", state.Site().SSHConfig(), "cp-1"}, strings.Fields(upgradeApply)...)...)
	u.beforeUpgrade = u.ledger.acknowledged()
	for !guard.endsWithin(200 * time.Millisecond) {
		written := u.ledger.acknowledged()
		if found, err := u.on("cp-1", "pgrep -of '^kubeadm upgrade'"); err == nil {
			return guard, found
		}
		u.beforeUpgrade = written
	}
	u.Fatalf("the guard ended with exit code %d before kubeadm was seen", guard.wait().code)
	return nil, ""
}

// upgradeFirstNode runs a guarded upgrade of cp-1, and returns the ID of the guard's backup.
func (u *upgradeBench) upgradeFirstNode() string {
	u.Helper()
	guard, _ := u.startUpgrade()
	guard.wait().mustSucceed()
	u.expectUpgraded("cp-1")
	u.awaitStaticPods()
	return u.guardedBackup(guard)
}

// kubeadm runs an upgrade command on a node, and waits until the control plane is ready again.
func (u *upgradeBench) kubeadm(host, command string) {
	u.Helper()
	out, err := u.on(host, command+" 2>&1")
	u.Logf("%s$ %s\n%s", host, command, out)
	u.must(err)
	if slices.Contains(u.controlPlanes(), host) {
		u.expectUpgraded(host)
		u.awaitStaticPods()
	}
}

// upgradeAgain checks that kubeadm can upgrade cp-1 after a downgrade.
func (u *upgradeBench) upgradeAgain() {
	u.Helper()
	u.stage("upgrade cp-1 again")
	u.kubeadm("cp-1", upgradeApply)
	u.checkVersions()
	u.checkKubeadmConfig(newKubernetes)
	u.ledger.check()
}

func (u *upgradeBench) checkKubeadmConfig(version string) {
	u.Helper()
	config := u.kubectl("-n kube-system get configmap kubeadm-config -o jsonpath={.data.ClusterConfiguration}")
	if !strings.Contains(config, "kubernetesVersion: v"+version) {
		u.Errorf("want the version %s in kubeadm's ConfigMap, got:\n%s", version, config)
	}
}

// expectVersion records the version that checkVersions requires of some programs on a node.
func (u *upgradeBench) expectVersion(host, version string, programs ...string) {
	for _, name := range programs {
		u.versions[nodeProcess{host, name}] = version
	}
}

func (u *upgradeBench) expectUpgraded(host string) {
	u.expectVersion(host, newKubernetes, controlPlanePrograms()...)
	u.expectVersion(host, u.etcdTarget, "etcd")
}

// expectOldControlPlane expects the old version of everything but the kubelets.
func (u *upgradeBench) expectOldControlPlane() {
	for _, host := range u.controlPlanes() {
		u.expectVersion(host, oldKubernetes, controlPlanePrograms()...)
		u.expectVersion(host, u.lab.Etcd, "etcd")
	}
	for _, m := range u.lab.Nodes() {
		u.expectVersion(m.Name, oldKubernetes, "kube-proxy")
	}
}

// checkVersions waits until the running processes have the expected versions. It asks their binaries,
// because manifests and restored Pod objects do not prove what runs.
func (u *upgradeBench) checkVersions() {
	u.Helper()
	u.eventually("the expected versions", func() error {
		var wrong []string
		for p, want := range u.versions {
			out, _ := u.on(p.host, "/proc/$(pidof -s "+p.program+")/exe --version") // empty if it does not run
			if got, _, _ := strings.Cut(out, "\n"); !strings.HasSuffix(got, want) {
				wrong = append(wrong, fmt.Sprintf("%s on %s: got %q, want %s", p.program, p.host, got, want))
			}
		}
		if len(wrong) > 0 {
			slices.Sort(wrong)
			return errors.New(strings.Join(wrong, "; "))
		}
		return nil
	})
}

// awaitStaticPods waits until each manifest has a ready mirror pod with its image, and the load balancer
// uses all API servers. kubeadm does not wait for readiness.
func (u *upgradeBench) awaitStaticPods() {
	u.Helper()
	u.until("the static pods", func() error {
		ready, err := u.readyStaticPods()
		if err != nil {
			return err
		}
		for _, host := range u.controlPlanes() {
			images, err := u.on(host, "sed -n 's/^ *image: //p' "+manifestDir+"/*.yaml")
			if err != nil {
				return err
			}
			for image := range strings.FieldsSeq(images) {
				if !slices.Contains(ready[host], image) {
					return fmt.Errorf("%s is not ready on %s", image, host)
				}
			}
		}
		down, err := apiServersDown()
		if err == nil && down > 0 {
			err = fmt.Errorf("%d API servers are down", down)
		}
		return err
	})
}

// readyStaticPods returns the images of the control plane's ready mirror pods, by node.
func (u *upgradeBench) readyStaticPods() (map[string][]string, error) {
	var pods struct {
		Items []struct {
			Spec struct {
				NodeName   string
				Containers []struct{ Image string }
			}
			Status struct{ ContainerStatuses []struct{ Ready bool } }
		}
	}
	err := u.api(http.MethodGet, "/api/v1/namespaces/kube-system/pods?labelSelector=tier%3Dcontrol-plane", nil, &pods)
	ready := map[string][]string{}
	for _, p := range pods.Items {
		if statuses := p.Status.ContainerStatuses; len(statuses) > 0 && statuses[0].Ready {
			ready[p.Spec.NodeName] = append(ready[p.Spec.NodeName], p.Spec.Containers[0].Image)
		}
	}
	return ready, err
}
