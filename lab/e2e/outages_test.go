package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
)

// outage is a way to break a control plane without touching etcd's data.
type outage struct {
	name string
	// script runs on the control plane node, after outageFunctions.
	script string
	// cause is a phrase that the diagnosis must have.
	cause string
}

// outageFunctions are shell functions. reboot kills containers by PID, because the runtime may already be broken.
const outageFunctions = `set -e; M=/etc/kubernetes/manifests/kube-apiserver.yaml; K=/var/lib/kubelet; export KUBECONFIG=/etc/kubernetes/admin.conf
change() { sed "$1" $M >/root/edited; cat /root/edited >$M; }
flag() { change "/^    - kube-apiserver\$/a\\    - $1"; }
reboot() { systemctl stop kubelet; kill -9 $(ctr -n k8s.io tasks ls | awk '$2 + 0 > 0 { print $2 }') || true; sleep 2; systemctl restart containerd || true; systemctl start kubelet; }
`

func outages() []outage {
	return []outage{
		{"feature-gate", `flag --feature-gates=RemoveSelfLink=false`, "unrecognized feature gate"},
		{"anonymous-auth", `flag --anonymous-auth=false`, "rejects the kubelet's probe"},
		{"stray-manifest", `sed 's/--secure-port/--insecure-port/' $M >$M.bak; reboot`, "defines the same pod"},
		{"kubelet-flag", `sed -i 's/ARGS="/&--network-plugin=cni /' $K/kubeadm-flags.env; reboot`, "--network-plugin"},
		{"kubelet-config-gone", `rm $K/config.yaml; reboot`, "config.yaml"},
		{"resolv-conf", `sed -i 's#^resolvConf:.*#resolvConf: /run/systemd/resolve/resolv.conf#' $K/config.yaml; reboot`, "resolv.conf"},
		{"cri-disabled", `sed -i '1a disabled_plugins = ["io.containerd.grpc.v1.cri"]' /etc/containerd/config.toml; reboot`, "does not serve the CRI"},
		{"admin-binding", `kubectl delete clusterrolebinding kubeadm:cluster-admins`, "kubernetes-admin"},
		{"webhook", `echo '{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "policy"},
			"webhooks": [{"name": "policy.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
			"clientConfig": {"service": {"namespace": "default", "name": "policy"}},
			"rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["CREATE", "UPDATE"], "resources": ["*"]}]}]}' | kubectl create -f -`, "policy.example.com"},
		{"runc-mode", `chmod 644 /usr/sbin/runc; reboot`, `exec: "runc"`},
		{"nodes-deleted", `kubectl delete nodes --all --wait=false`, "the Node cp-1 does not exist"},
		{"dns-binding", `kubectl delete clusterrolebinding system:coredns kubeadm:node-proxier`, "system:coredns"},
		{"systemd-proxy", `systemctl set-environment HTTPS_PROXY=http://127.0.0.1:3128; systemctl restart kubelet`, "proxyconnect"},
		// The machines share one kernel, so swap is imitated.
		{"swap", `printf 'Filename Type Size Used Priority\n/swap.img file 1 0 -2\n' >/run/swaps; mount --bind /run/swaps /proc/swaps
			printf '#!/bin/sh\numount /proc/swaps\n' >/usr/local/sbin/swapoff; chmod +x /usr/local/sbin/swapoff; sed -i /^failSwapOn/d $K/config.yaml; reboot`, "swap on"},
		{"hostname", `sed -i 's/--hostname-override=[^ "]*//' $K/kubeadm-flags.env; echo renamed >/etc/hostname; hostname renamed; reboot`, "renamed"},
	}
}

// misnameKubeletFlag is a script that makes the kubelet exit. Only an earlier version of the file has the
// right name, so a repair needs the last known good state.
const misnameKubeletFlag = "sed -i s/--node-ip=/--node-address=/ " + kubeletFlags + " && systemctl restart kubelet"

const kubeletFlags = "/var/lib/kubelet/kubeadm-flags.env"

// TestRepairSetup is one whole repair, short enough for CI: the agents record the good state, a node's
// kubelet gets a wrong flag, and `salvor recover` puts the file back.
func TestRepairSetup(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b := newBench(t)
	b.protectAndRecord("cp-2")
	checkRestored := b.rememberFiles("cp-2", kubeletFlags)
	b.shell("cp-2", misnameKubeletFlag)
	b.awaitRepair(nil, "--node-address")
	b.expect(0, "recover --yes --verbose=false", "Done and verified")
	checkRestored()
	b.ledger.close()
	b.checkRecovered()
}

// rememberFiles returns a function that fails the test unless some files on a machine have the content
// that they have now. paths may have shell patterns.
func (b *bench) rememberFiles(host, paths string) (check func()) {
	b.Helper()
	before, err := b.on(host, "sha256sum "+paths)
	b.must(err)
	return func() {
		b.Helper()
		if now, err := b.on(host, "sha256sum "+paths); now != before {
			b.Errorf("files on %s: got (error: %v)\n%s\nwant\n%s", host, err, now, before)
		}
	}
}

// TestOutages breaks the setup of a protected cluster's only control plane node in many ways. One
// `salvor recover` repairs each.
func TestOutages(t *testing.T) { repairOutages(t, true) }

// TestOutagesUnprotected is like TestOutages, without agents or salvor.yaml.
func TestOutagesUnprotected(t *testing.T) { repairOutages(t, false) }

// singleControlPlane is like cleanLab, with only one control plane node.
func singleControlPlane(t *testing.T) *bench {
	t.Helper()
	b := emptyBench(t)
	b.run("lab", "up", "--layout", b.layout, "--kubernetes", labtest.Kubernetes(), "--control-planes", "1")
	var err error
	b.lab, err = state.Load()
	b.must(err)
	return b
}

// protect installs the agents, with a directory on the nodes as the target.
func (b *bench) protect() {
	b.Helper()
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	b.wantOutput("Its newest backup is", "protect", "--host", "cp-1", "--target", backupDir, "--yes")
}

// protectAndRecord is like protect, and waits until the agents of some nodes have recorded the last known good state.
func (b *bench) protectAndRecord(hosts ...string) {
	b.Helper()
	b.protect()
	// An agent checks its node when it starts. If a probe times out then, its next turn is minutes away.
	const await = `for _ in $(seq 30); do find /var/lib/salvor -name last-known-good | grep . && exit; sleep 1; done
		systemctl restart salvor-agent; false`
	for _, host := range hosts {
		b.until("the last known good state of "+host, func() error { _, err := b.on(host, await); return err })
	}
}

// backupDir is the vault target that protect sets up.
const backupDir = "/mnt/backup"

// awaitRepair waits until the diagnosis proposes a repair and has all the phrases.
func (b *bench) awaitRepair(flags []string, phrases ...string) {
	b.Helper()
	b.awaitPhrases(flags, append([]string{"Repair: "}, phrases...)...)
}

// proposedPlan runs `salvor recover` without approving anything. It returns the plan, if any, and the whole output.
func (b *bench) proposedPlan() (plan, output string) {
	b.Helper()
	out, said, _ := b.try("salvor", "recover", "--verbose=false")
	_, plan, _ = strings.Cut(out, "\nPLAN")
	return plan, out + said
}

// awaitPlan waits until `salvor recover` proposes a plan that names all the files.
func (b *bench) awaitPlan(files ...string) {
	b.Helper()
	b.until("a plan for "+strings.Join(files, " and "), func() error {
		plan, _ := b.proposedPlan()
		if slices.ContainsFunc(files, func(name string) bool { return !strings.Contains(plan, name) }) {
			return fmt.Errorf("got the plan %q", planID.ReplaceAllString(plan, ""))
		}
		return nil
	})
}

// planID matches the IDs of a plan and its case, whose change is no progress.
var planID = regexp.MustCompile(`\b[0-9a-f]{16}\b|\d{8}-\d{6}-\S+`)

// awaitPhrases waits until the diagnosis has all the phrases.
func (b *bench) awaitPhrases(flags []string, phrases ...string) {
	b.Helper()
	var out string // it is kept out of the error, where its times and revisions would count as progress
	defer func() {
		if b.Failed() {
			b.Logf("the last diagnosis:\n%s", out)
		}
	}()
	b.until("the diagnosis to name the cause", func() error {
		out, _, _ = b.try("salvor", append([]string{"diagnose", "--verbose=false"}, flags...)...)
		text := strings.Join(strings.Fields(out), " ")
		if missing := slices.DeleteFunc(slices.Clone(phrases), func(p string) bool { return strings.Contains(text, p) }); len(missing) > 0 {
			return fmt.Errorf("it lacks %q", missing)
		}
		return nil
	})
}

// recoverSoleNode follows the advice for a cluster whose data does not show that cp-1 is its only control plane node.
func (b *bench) recoverSoleNode() {
	b.Helper()
	const save = "diagnose --host cp-1 --save"
	b.expect(4, "recover --yes --host cp-1", save)
	_, _, _ = b.try("salvor", strings.Fields(save)...) // its exit code is that of the outage
	b.expect(0, "recover --yes --verbose=false", "Done and verified")
	b.must(os.Remove(filepath.Join(b.dir, "salvor.yaml")))
}

func repairOutages(t *testing.T, protected bool) {
	labtest.Only(t, "kubeadm") // the outages are those of stacked kubeadm nodes
	b := singleControlPlane(t)
	b.Setenv("SALVOR_SSH_CONFIG", state.Site().SSHConfig())
	where := []string{"--host", "cp-1"}
	if protected {
		b.protectAndRecord("cp-1")
		where = nil
	}
	for _, o := range outages() {
		passed := t.Run(o.name, func(t *testing.T) {
			defer func(parent testing.TB) { b.TB = parent }(b.TB)
			b.TB = t
			_, err := b.on("cp-1", outageFunctions+o.script)
			b.must(err)
			b.awaitRepair(where, o.cause)
			switch {
			case protected && o.name == "kubelet-flag":
				b.guideShell().Run(t, "lab-kubelet-flag")
			case !protected && o.name == "nodes-deleted":
				b.recoverSoleNode()
			default:
				t.Log(b.run("salvor", append([]string{"recover", "--yes", "--verbose=false"}, where...)...))
			}
			b.kubectl("create deployment " + o.name + " --image=lab.salvor.invalid/web:1")
			b.kubectl("rollout status deployment/" + o.name + " --timeout=3m")
			b.nodesReady()
		})
		if !passed {
			return // the next outage needs a working cluster
		}
	}
}
