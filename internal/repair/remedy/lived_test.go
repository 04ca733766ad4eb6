package remedy

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/setup"
	"github.com/salvor-project/salvor/test/sample"
)

// maintenance is a legitimate change. It returns the programs that it restarts.
type maintenance func(n *livedNode, serial int) (restarted []string)

func allMaintenance() map[string]maintenance {
	return map[string]maintenance{
		"renew":         func(n *livedNode, _ int) []string { n.renew(); return nil },
		"change issuer": func(n *livedNode, i int) []string { n.trust(fmt.Sprint("issuer", i)); return nil },
		"change DNS": func(n *livedNode, i int) []string {
			n.write("/etc/resolv.conf", fmt.Sprintf("nameserver 10.0.1.%d\n", i))
			return nil
		},
		"move the endpoint": func(n *livedNode, i int) []string {
			n.write(setup.HostsFile, fmt.Sprintf("127.0.0.1 localhost\n10.0.2.%d lb\n", i))
			return nil
		},
		"tune the API server": func(n *livedNode, i int) []string {
			n.addFlag(fmt.Sprintf("--%s=%d", []string{"max-requests-inflight", "min-request-timeout", "audit-log-maxage", "event-ttl", "v", "target-ram-mb"}[i], 100+i))
			return []string{"kube-apiserver"}
		},
		"tune the kubelet": func(n *livedNode, i int) []string {
			n.write(n.config, n.read(n.config)+[]string{"kubeAPIQPS", "kubeAPIBurst", "maxOpenFiles", "registryBurst", "eventBurst", "podsPerCore"}[i]+": 60\n")
			return []string{"kubelet"}
		},
		"upgrade": func(n *livedNode, _ int) []string {
			n.upgrade()
			return []string{"kubelet", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}
		},
	}
}

// fault breaks a node, and returns what fails then.
type fault struct {
	inject func(n *livedNode) []failure
	// needsRecord is true if Salvor may leave it to the operator without one.
	needsRecord bool
}

func editFault(file func(*livedNode) string, old, text string, f failure) fault {
	return fault{inject: func(n *livedNode) []failure {
		if !strings.Contains(n.read(file(n)), old) {
			n.Fatalf("%s lacks %q", file(n), old)
		}
		n.edit(file(n), old, text)
		return []failure{f}
	}}
}

func deleteFault(name, program string, needsRecord bool) fault {
	return fault{needsRecord: needsRecord, inject: func(n *livedNode) []failure {
		n.remove(name)
		if staticpod.IsManifestName(name) && name != authentication {
			return []failure{{program: program}}
		}
		return []failure{{program, "unable to load the certificate or configuration: open " + name + ": no such file or directory"}}
	}}
}

// noFault is a failure that no file has caused.
func noFault(failures ...failure) fault {
	return fault{inject: func(*livedNode) []failure { return failures }}
}

const deletingInitContainer = `  initContainers:
  - name: restore
    image: example.invalid/tools:1
    command: [sh, -c, "rm -rf /var/lib/etcd/member"]
    volumeMounts:
    - {mountPath: /var/lib/etcd, name: etcd-data}
  containers:`

func allFaults() map[string]fault {
	at := func(name string) func(*livedNode) string { return func(*livedNode) string { return name } }
	flags, config := func(n *livedNode) string { return n.flags }, func(n *livedNode) string { return n.config }
	badKubeletFlag := editFault(flags, `_ARGS="`, `_ARGS="--network-plugin=cni `, failure{"kubelet", "failed to parse kubelet flag: unknown flag: --network-plugin"})
	badSyntax := editFault(config, "\nclusterDomain:", "\n\tclusterDomain:", failure{"kubelet", "failed to load kubelet config file, error: yaml: found character that cannot start any token"})
	badSyntax.needsRecord = true // kubespray's file has no other source
	return map[string]fault{
		"deleted key":            deleteFault(pkiDir+"apiserver-kubelet-client.key", "kube-apiserver", false),
		"deleted certificate":    deleteFault(pkiDir+"apiserver.crt", "kube-apiserver", false),
		"deleted peer key":       deleteFault(pkiDir+"etcd/peer.key", "etcd", false),
		"deleted CA":             deleteFault(pkiDir+"front-proxy-ca.crt", "kube-apiserver", true),
		"deleted kubeconfig":     deleteFault(schedulerConfig, "kube-scheduler", true),
		"deleted authentication": deleteFault(authentication, "kube-apiserver", true),
		"deleted manifest":       deleteFault(apiManifest, "kube-apiserver", false),
		"wrong key": {inject: func(n *livedNode) []failure {
			n.write(pkiDir+"apiserver.key", n.read(pkiDir+"front-proxy-client.key"))
			return []failure{{"kube-apiserver", "tls: private key does not match public key"}}
		}},
		"wrong server":    {needsRecord: true, inject: editFault(at(schedulerConfig), ":6443", ":6444", failure{"kube-scheduler", `Get "https://lb:6444/api": connection refused`}).inject},
		"unknown flag":    editFault(at(apiManifest), "    image:", "    - --insecure-port=0\n    image:", failure{"kube-apiserver", "unknown flag: --insecure-port"}),
		"misspelled flag": editFault(at(managerManifest), "--leader-elect=", "--leader-elekt=", failure{"kube-controller-manager", "unknown flag: --leader-elekt"}),
		"wrong port":      editFault(at(apiManifest), "127.0.0.1:2379", "127.0.0.1:2399", failure{"kube-apiserver", "dial tcp 127.0.0.1:2399: connect: connection refused"}),
		"bad indentation": editFault(at(apiManifest), "    - --allow-privileged", "\t- --allow-privileged", failure{program: "kube-apiserver"}),
		"kubelet flag":    badKubeletFlag,
		"kubelet syntax":  badSyntax,
		"CRI disabled":    editFault(at(runtimeConfig), "version = 2\n", "version = 2\ndisabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n", failure{program: "containerd"}),
		"other data dir":  editFault(at(etcdManifest), "--data-dir=/var/lib/etcd", "--data-dir=/var/lib/etcd-from-backup", failure{program: "etcd"}),
		"start deletes": {needsRecord: true, inject: func(n *livedNode) []failure {
			n.edit(etcdManifest, "  containers:", deletingInitContainer)
			return badKubeletFlag.inject(n)
		}},
		"containerd is down": noFault(failure{program: "containerd"},
			failure{"kubelet", "validate service connection: dial unix /var/run/containerd/containerd.sock: connect: no such file or directory"}),
		"no memory":        noFault(failure{"kubelet", "failed to run Kubelet: cannot allocate memory"}),
		"rejected by TLS":  noFault(failure{"kubelet", `Get "https://127.0.0.1:6443/api": x509: certificate signed by unknown authority`}),
		"unexplained exit": noFault(failure{"kube-apiserver", "x509: context deadline exceeded"}),
		"refused endpoint": noFault(failure{"kube-scheduler", "dial tcp 10.0.2.1:6443 10.0.2.2:6443 10.0.0.100:6443: Unauthorized"}),
	}
}

// After any history of maintenance, the repair of one fault changes nothing but what the fault has changed.
func TestRepairChangesOnlyWhatBroke(t *testing.T) { checkHistories(t, 0, 1) }

// The same, with enough seeds to try each fault on both installers, with and without a record.
func TestIntegrationRepairChangesOnlyWhatBroke(t *testing.T) {
	checkHistories(t, 1, sample.Size(5, 100))
}

func checkHistories(t *testing.T, firstSeed, endSeed int) {
	faults := allFaults()
	for i, name := range slices.Sorted(maps.Keys(faults)) {
		for seed := firstSeed; seed < endSeed; seed++ {
			installer, protected := []string{"kubeadm", "kubespray"}[(i+seed)%2], (i+seed)/2%2 == 0
			t.Run(fmt.Sprintf("%s/seed-%d", name, seed), func(t *testing.T) {
				random := rand.New(rand.NewPCG(uint64(i), uint64(seed)))
				n := newLivedNode(t, installer, protected)
				n.admission = random.IntN(2) == 0
				t.Logf("%s, protected %t, admission %t, after %q", installer, protected, n.admission, n.live(random))
				n.checkRepair(faults[name])
			})
		}
	}
}

// live applies a random history, and returns it.
func (n *livedNode) live(random *rand.Rand) (history []string) {
	all := allMaintenance()
	names := slices.Sorted(maps.Keys(all))
	for i := range 2 + random.IntN(5) {
		name := names[random.IntN(len(names))]
		n.work(all[name](n, i)...)
		history = append(history, name)
	}
	return history
}

func (n *livedNode) checkRepair(f fault) {
	healthy := n.files()
	failures := f.inject(n)
	broken, damaged := n.files(), n.changedSince(healthy)
	trouble := n.trouble(failures...)
	if failures[0].program == "containerd" && len(damaged) > 0 {
		trouble.Suspects[0].Since = trouble.At.Add(-day)
	}
	r := n.apply(trouble)
	defer func() {
		if n.Failed() {
			n.Logf("the fault changed %q; steps: %v; advice: %v", damaged, r.Steps, r.Manual)
		}
	}()
	for _, name := range n.changedSince(broken) {
		// A new key needs a new certificate, and the other way round.
		inPair := func(other string) bool { return keyOf(name) == other || keyOf(other) == name }
		if !slices.Contains(damaged, name) && (n.protected || !slices.ContainsFunc(damaged, inPair)) {
			n.Errorf("the repair has changed %s, which was sound", name)
		}
	}
	harm := startup.NextWithManifest(n.Config.Members[0], n.File(etcdManifest).Data).Harm("cp-1")
	if !harm.IsZero() && len(r.Steps) > 0 {
		n.Errorf("the repair restarts %v, although %s", r.Restart, harm)
	}
	if len(r.Edits) > 0 || n.protected || !f.needsRecord {
		for _, name := range n.changedSince(healthy) {
			n.checkEquivalent(healthy[name], n.File(name))
		}
	}
	repaired := n.files()
	n.recover(failure{failures[0].program, "it fails for another reason now"})
	if undone := n.changedSince(repaired); len(undone) > 0 && len(r.Edits) > 0 {
		n.Errorf("a second repair has changed %q", undone)
	}
}

// checkEquivalent checks a repaired file that differs from the one before the fault.
func (n *livedNode) checkEquivalent(was, now setup.Item) {
	_, notManifest := staticpod.Read(was.Data)
	switch {
	case n.protected || now.Lost():
	case was.Certificate() != nil:
		if c := now.Certificate(); !c.NotAfter.Before(was.Certificate().NotAfter) && now.Fits(n.File(keyOf(now.Name))) {
			return
		}
	case was.IsPEM(), now.Name == runtimeConfig && !disabledCRI.Match(now.Data):
		return
	case notManifest == nil:
		samePod := len(podDifferences(was.Data, now.Data)) == 0 && staticpod.Image(now.Data) == staticpod.Image(was.Data)
		if samePod && isWellFormed(now) && strings.Contains(string(now.Data), "imagePullPolicy: IfNotPresent") {
			return
		}
	}
	n.Errorf("%s is not as it was before the fault: %+v", now.Name, setup.Diff(was, now))
}

// The agents need some minutes to follow a change. A fault before that does not undo it either.
func TestFreshMaintenanceIsKept(t *testing.T) {
	for _, c := range []struct{ maintenance, fault string }{
		{"renew", "deleted key"}, {"renew", "deleted certificate"}, {"renew", "wrong key"}, {"renew", "wrong server"},
		{"renew", "unexplained exit"}, {"renew", "refused endpoint"}, {"change DNS", "no memory"}, {"tune the kubelet", "containerd is down"},
		{"upgrade", "unknown flag"}, {"upgrade", "deleted manifest"}, {"upgrade", "misspelled flag"}, {"upgrade", "unexplained exit"}, {"upgrade", "kubelet flag"},
	} {
		t.Run(c.maintenance+"/"+c.fault, func(t *testing.T) {
			n := newLivedNode(t, "kubespray", true)
			allMaintenance()[c.maintenance](n, 0)
			n.reportPods()
			n.protected = false // the record cannot have the exact files
			n.checkRepair(allFaults()[c.fault])
		})
	}
}

// Salvor's own renewal is recorded at once, so even then only the lost key returns.
func TestOwnRenewalIsKnown(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	adopt := n.WatchOwnChanges()
	n.renew()
	n.must(adopt())
	n.checkRepair(allFaults()["deleted key"])
}

// The flag is unknown because of an edit, not because of the upgrade, so it must not be dropped.
func TestMisnamedFlagAfterAnUpgradeGetsItsName(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	n.installKubelet()
	want := n.read(n.flags)
	n.edit(n.flags, "--pod-infra-container-image=", "--sandbox=")
	r := n.recover(failure{"kubelet", "failed to parse kubelet flag: unknown flag: --sandbox"})
	if got := n.read(n.flags); got != want {
		t.Errorf("got %s after %v, want %s", got, r.Steps, want)
	}
}

// A newer kubelet rejects a flag, and then fails for another reason.
func TestSecondRepairKeepsTheFirst(t *testing.T) {
	for _, upgraded := range []bool{true, false} {
		n := newLivedNode(t, "kubeadm", true)
		if upgraded {
			n.installKubelet()
		}
		n.recover(failure{"kubelet", "failed to parse kubelet flag: unknown flag: --pod-infra-container-image"})
		r := n.recover(failure{"kubelet", "kubelet is configured to not run on a host using cgroup v1"})
		if len(r.Edits) > 0 || strings.Contains(n.read(n.flags), "pod-infra") {
			t.Errorf("upgraded %t: got %v and the flags %s, want the flag to stay removed", upgraded, r.Steps, n.read(n.flags))
		}
	}
}

// kubeadm's backup is from before the upgrade, and from before the edits since.
func TestUpgradeBackupSuppliesOneThing(t *testing.T) {
	for _, name := range []string{"misspelled flag", "unknown flag", "wrong port", "bad indentation", "unexplained exit", "deleted manifest"} {
		t.Run(name, func(t *testing.T) {
			n := newLivedNode(t, "kubeadm", false)
			n.upgrade()
			if name != "deleted manifest" {
				n.addFlag("--event-ttl=2h")
				n.edit(managerManifest, "    image:", "    - --v=2\n    image:")
			}
			n.data.mirrors = nil
			n.checkRepair(allFaults()[name])
		})
	}
}

func TestOwnChangeDoesNotProveAnothersEdit(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	failures := allFaults()["wrong server"].inject(n)
	adopt := n.WatchOwnChanges()
	renewed := n.File(schedulerConfig).WithClient(n.issue(pkiDir+"ca.crt", "scheduler.conf"))
	n.write(schedulerConfig, string(renewed.Data))
	n.must(adopt())
	if r := n.recover(failures...); n.read(schedulerConfig) != strings.Replace(string(renewed.Data), ":6444", ":6443", 1) {
		t.Errorf("got %v and %v, want the earlier server with the renewed certificate", r.Steps, r.Manual)
	}
}

// The kubelet can run either file.
func TestHarmfulCopyOfEtcdsManifestNeverStarts(t *testing.T) {
	for _, c := range []struct {
		old, text string
		repaired  bool
	}{{"  containers:", deletingInitContainer, true}, {" path: /var/lib/etcd", " path: /var/lib/restored", false}} {
		n := newLivedNode(t, "kubeadm", true)
		n.write(etcdManifest+".bak", strings.Replace(n.read(etcdManifest), c.old, c.text, 1))
		r := n.recover(append(allFaults()["kubelet flag"].inject(n), failure{program: "etcd"})...)
		if moved := n.File(etcdManifest + ".bak").Absent; moved != c.repaired || len(r.Steps) > 0 != c.repaired {
			t.Errorf("%s: got %v and %v, want a repair: %t", c.text, r.Steps, r.Manual, c.repaired)
		}
	}
}

func TestHarmfulCopyOfALostManifestNeverStarts(t *testing.T) {
	n := newLivedNode(t, "kubeadm", false)
	n.write(etcdManifest+".bak", strings.Replace(n.read(etcdManifest), "  containers:", deletingInitContainer, 1))
	n.remove(etcdManifest)
	n.data.mirrors = nil
	if r := n.recover(allFaults()["kubelet flag"].inject(n)...); len(r.Steps) > 0 || !strings.Contains(fmt.Sprint(r.Manual), "rm -rf") {
		t.Errorf("got %v and %v, want only advice that names the deletion", r.Steps, r.Manual)
	}
}

func TestRejectedReloadIsUndone(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	want := n.read(authentication)
	n.edit(authentication, "https://", "htp://")
	n.work() // the API server goes on with the old configuration
	r := n.recover(failure{"kube-apiserver", "failed to load authentication configuration from file " + authentication + ": URL scheme must be https"})
	if n.read(authentication) != want {
		t.Errorf("got %v and %v, want the version that the API server started with", r.Steps, r.Manual)
	}
}

func TestValidCertificateIsNotReplacedByAnOlderOne(t *testing.T) {
	n := newLivedNode(t, "kubeadm", false)
	older := n.File(pkiDir + "apiserver.crt")
	n.renew()
	d := &draft{host: n.Host, Remedy: cluster.Remedy{Trouble: n.trouble(failure{program: "kube-apiserver"})}}
	if d.write(cluster.Program{}, lastKnownGood(), older) || !strings.Contains(fmt.Sprint(d.Manual), "expires sooner") {
		t.Errorf("got %v and %v, want a refusal", d.Steps, d.Manual)
	}
}

func TestRefusedFileDoesNotHoldUpOthers(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	n.encrypt("first")
	n.addFlag("--encryption-provider-config=" + keysFile)
	n.work("kube-apiserver")
	want := n.read(apiManifest)
	n.encrypt("second")
	n.write(keysFile, "")
	n.addFlag("--insecure-port=0")
	r := n.recover(failure{"kube-apiserver", "unknown flag: --insecure-port"})
	if n.read(apiManifest) != want || n.read(keysFile) != "" || !strings.Contains(fmt.Sprint(r.Manual), "aesgcm/second") {
		t.Errorf("got %v and %v, want the manifest restored and the keys refused", r.Steps, r.Manual)
	}
}

func TestOwnerAndModeAreKept(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	const key = pkiDir + "etcd/peer.key"
	n.must(os.Chmod(n.Path(key), 0o640))
	n.work("etcd")
	n.renew()
	n.recover(allFaults()["deleted peer key"].inject(n)...)
	if got := n.File(key).Mode; got != 0o640 {
		t.Errorf("the new key has the mode %s, want that of the old one", got)
	}
}

func TestManifestIsFoundByItsPod(t *testing.T) {
	const manifest = "/etc/kubernetes/manifests/kube-vip.yml"
	n := newLivedNode(t, "kubespray", true)
	want := n.read(manifest)
	n.remove(manifest)
	if r := n.recover(failure{cluster.Kubectl, "no route to host"}, failure{program: "kube-vip"}); n.read(manifest) != want {
		t.Fatalf("got %v and %v, want the manifest restored", r.Steps, r.Manual)
	}
	n.remove(manifest)
	n.must(n.Update(n.Context(), n.Programs("containerd"), n.trouble(failure{program: "etcd"}).At))
	if slices.Contains(n.programNames(), "kube-vip") {
		t.Error("kube-vip is still expected, although the node has worked without it")
	}
}
