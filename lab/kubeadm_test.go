package main

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/state"
)

// TestKubeadmFaults checks that the kubeadm layout comes up, and that each fault has the described
// effect and can be healed.
func TestKubeadmFaults(t *testing.T) {
	b := newBench(t, "kubeadm")
	b.ready(4)
	b.workload()
	if out := b.lab("ssh", "ops@cp-2", "sudo", "id", "-un"); out != "root\n" {
		t.Errorf("sudo as ops over SSH: got user %q, want root", out)
	}
	for _, c := range []struct {
		name string
		try  func(bench)
	}{
		{"partition", testPartition}, {"freeze", testFreeze}, {"units", testUnits}, {"vip", testVIP}, {"certificates", testCertificates},
		{"manifests", testManifests}, {"containerd", testContainerd}, {"full disk", testFullDisk}, {"read-only disk", testReadOnlyDisk},
		{"power", testPower}, {"data", testDataFaults},
	} {
		if !t.Run(c.name, func(t *testing.T) { c.try(bench{t, t.Context()}) }) {
			return
		}
		if c.name != "data" {
			b.ready(4)
		}
	}
}

// TestReset: nothing that a test did to the lab is left after a reset.
func TestReset(t *testing.T) {
	b := newBench(t, labtest.Layout(t))
	const files = "ls /root /etc/kubernetes/manifests /var/lib/etcd"
	before := b.on("cp-2", files)
	b.kubectl("create", "configmap", "leftover")
	b.on("cp-2", "touch /root/leftover")
	b.lab("break", "remove-image", "cp-1", "image=kube-proxy")
	b.lab("break", "wipe", "cp-2")
	b.lab("break", "partition", "cp-1")
	b.lab("break", "read-only", "worker-1")
	b.lab("break", "power-cut", "cp-3")
	b.lab("break", "cut-vip")
	if err := os.Remove(state.Kubeconfig()); err != nil {
		t.Fatal(err)
	}

	start := time.Now()
	b.lab("reset")
	t.Logf("%sthe reset took %.0f s", labtest.Measured, time.Since(start).Seconds())
	if out := b.lab("status"); strings.Contains(out, "broken:") || strings.Count(out, " Ready ") != 4 {
		t.Errorf("status after the reset:\n%s", out)
	}
	if after := b.on("cp-2", files); after != before {
		t.Errorf("files on cp-2:\n%s\nwant:\n%s", after, before)
	}
	if out := b.kubectl("get", "configmaps"); strings.Contains(out, "leftover") {
		t.Errorf("an object has survived the reset:\n%s", out)
	}
	b.workload() // needs kube-proxy on cp-1, the worker's disk and the network between them
}

func testPartition(b bench) {
	b.lab("break", "partition", "cp-3")
	if b.receives("cp-1", "cp-3") || b.receives("cp-3", "cp-1") {
		b.Error("direction=both: packets still get through")
	}
	if !b.receives("cp-1", "cp-2") {
		b.Error("the other machines cannot reach each other")
	}
	if !listening("10.77.0.13:22") {
		b.Error("the operator cannot reach cp-3")
	}
	b.lab("heal")
	b.lab("break", "partition", "cp-3", "direction=in")
	if b.receives("cp-3", "cp-1") || !b.receives("cp-1", "cp-3") {
		b.Error("direction=in: cp-3 must be able to send but not to receive")
	}
	b.lab("heal", "partition")
	b.lab("break", "partition", "cp-3", "direction=out")
	if !b.receives("cp-3", "cp-1") || b.receives("cp-1", "cp-3") {
		b.Error("direction=out: cp-3 must be able to receive but not to send")
	}
	b.lab("heal")
	if !b.receives("cp-3", "cp-1") || !b.receives("cp-1", "cp-3") {
		b.Error("packets are still dropped after healing")
	}
}

func testFreeze(b bench) {
	b.lab("break", "freeze", "cp-2")
	if out := b.on("cp-2", "ps -o stat= -C etcd"); !strings.HasPrefix(out, "T") {
		b.Errorf("process state of etcd: got %s, want T (stopped)", out)
	}
	b.lab("heal")
	if out := b.on("cp-2", "ps -o stat= -C etcd"); strings.HasPrefix(out, "T") {
		b.Errorf("etcd is still stopped after healing: state %s", out)
	}
}

func testUnits(b bench) {
	b.lab("break", "stop-unit", "worker-1")
	b.awaitOutput("worker-1", stopped("kubelet"), "stopped")
	b.lab("heal")
	b.awaitOutput("worker-1", "systemctl is-active kubelet", "active")
	b.lab("break", "mask-unit", "worker-1", "unit=kubelet")
	b.awaitOutput("worker-1", "systemctl is-enabled kubelet; "+stopped("kubelet"), "masked\nstopped")
	b.lab("heal")
	b.awaitOutput("worker-1", "systemctl is-enabled kubelet; systemctl is-active kubelet", "enabled\nactive")
}

func testVIP(b bench) {
	if !listening("10.77.0.10:6443") {
		b.Error("the load balancer does not answer")
	}
	b.lab("break", "cut-vip")
	if listening("10.77.0.10:6443") {
		b.Error("the load balancer still answers")
	}
	b.lab("heal")
	b.kubectl("get", "namespaces")
}

func testCertificates(b bench) {
	// A member whose peers reject it never starts serving, so check its files instead.
	b.lab("break", "expire-certs", "cp-2")
	for _, name := range []string{"server.crt", "peer.crt", "healthcheck-client.crt"} {
		if end := b.fileExpiry("cp-2", "/etc/kubernetes/pki/etcd/"+name); end.After(time.Now()) {
			b.Errorf("%s is valid until %s, want it expired", name, end)
		}
	}
	b.lab("heal")
	if end := b.servedExpiry("https://10.77.0.12:2379"); !end.After(time.Now()) {
		b.Errorf("healed: etcd serves a certificate that expired at %s", end)
	}
	b.lab("break", "expire-certs", "cp-2", "of=apiserver")
	if end := b.servedExpiry("https://10.77.0.12:6443"); end.After(time.Now()) {
		b.Errorf("the API server serves a certificate that is valid until %s, want an expired one", end)
	}
	b.lab("heal")
	b.until("a valid certificate", func() error {
		if end := b.servedExpiry("https://10.77.0.12:6443"); !end.After(time.Now()) {
			return fmt.Errorf("the certificate expired at %s", end)
		}
		return nil
	})
}

func testManifests(b bench) {
	const running, path = "pgrep -c -f '^kube-scheduler '", "/etc/kubernetes/manifests/kube-scheduler.yaml"
	before := b.readFile("cp-3", path)
	b.lab("break", "delete-manifest", "cp-3", "pod=kube-scheduler")
	b.awaitOutput("cp-3", running, "0")
	b.lab("heal")
	b.awaitOutput("cp-3", running, "1")
	b.lab("break", "break-manifest", "cp-3", "pod=kube-scheduler")
	b.awaitOutput("cp-3", "journalctl -u kubelet --since -1min | grep -c 'parse as pod' | sed 's/[1-9][0-9]*/some/'", "some")
	b.lab("heal")
	if !bytes.Equal(before, b.readFile("cp-3", path)) {
		b.Error("healing did not restore the manifest")
	}
	b.awaitOutput("cp-3", running, "1")
	b.lab("break", "backup-manifest-in-place", "cp-3", "pod=kube-scheduler")
	if !bytes.Equal(before, b.readFile("cp-3", path+".bak")) {
		b.Error("the backup differs from the manifest")
	}
	b.lab("heal")
	b.awaitOutput("cp-3", "ls "+path+".bak 2>/dev/null", "")
}

func testContainerd(b bench) {
	const images = "ctr -n k8s.io images list -q | grep -c kube-proxy"
	before := b.on("cp-3", images)
	b.lab("break", "remove-image", "cp-3", "image=kube-proxy")
	if out, _ := b.try("cp-3", images); out != "0" {
		b.Errorf("images after their removal: %s", out)
	}
	b.lab("heal")
	if out, _ := b.try("cp-3", images); out == "0" {
		b.Errorf("images after healing: %s, before %s", out, before)
	}
	b.lab("break", "corrupt-containerd-meta", "cp-3")
	b.awaitOutput("cp-3", "systemctl is-active containerd", "active") // it runs, but has lost its metadata
	if out, err := b.try("cp-3", "timeout 3 ctr -n k8s.io containers list -q"); err == nil {
		b.Errorf("containerd still lists containers: %s", out)
	}
	b.lab("heal")
	b.until("containerd", func() error {
		_, err := b.try("cp-3", "timeout 3 ctr -n k8s.io containers list -q")
		return err
	})
}

func testFullDisk(b bench) {
	b.lab("break", "fill-disk", "cp-3")
	if out, err := b.try("cp-3", "head -c 1000000 /dev/zero > /var/lib/more"); err == nil || !strings.Contains(err.Error(), "No space left") {
		b.Errorf("write to a full disk: got %s, %v, want ENOSPC", out, err)
	}
	b.lab("heal")
	b.on("cp-3", "head -c 1000000 /dev/zero > /var/lib/more && rm /var/lib/more")
}

func testReadOnlyDisk(b bench) {
	b.lab("break", "read-only", "cp-3")
	if _, err := b.try("cp-3", "echo > /var/lib/more"); err == nil || !strings.Contains(err.Error(), "Read-only file system") {
		b.Errorf("write to a read-only disk: got %v, want EROFS", err)
	}
	b.lab("heal")
	b.on("cp-3", "echo > /var/lib/more && rm /var/lib/more")
}

func testPower(b bench) {
	before := b.on("cp-3", "cat /proc/sys/kernel/random/boot_id; stat -c %Y /proc/1")
	b.on("cp-3", "echo data >/root/synced && sync /root/synced /root && echo data >/root/unsynced")
	b.lab("break", "power-cut", "cp-3")
	if listening("10.77.0.13:22") || !strings.Contains(b.lab("status"), "off") {
		b.Error("cp-3 is still on")
	}
	b.lab("power", "on", "cp-3")
	// Another process's fsync can commit the name of the unsynced file, but not its content.
	if got := b.on("cp-3", "grep -ls data /root/synced /root/unsynced; true"); got != "/root/synced" {
		b.Errorf("the files that kept their content: got %q, want only /root/synced", got)
	}
	if b.on("cp-3", "cat /proc/sys/kernel/random/boot_id; stat -c %Y /proc/1") == before {
		b.Error("cp-3 did not reboot")
	}
	b.lab("power", "off", "cp-3")
	b.lab("power", "on", "cp-3")
	b.lab("ssh", "cp-3", "true")
}

// testDataFaults damages the files of a machine that is off, so that no other process writes to them.
func testDataFaults(b bench) {
	b.lab("power", "off", "cp-3")
	const db = "/var/lib/etcd/member/snap/db"
	wal := func() (all []byte) {
		names, err := glob("cp-3", "/var/lib/etcd/member/wal/*.wal")
		if err != nil || len(names) == 0 {
			b.Fatal("no WAL", err)
		}
		for _, name := range names {
			all = append(all, b.readFile("cp-3", name)...)
		}
		return all
	}
	before := wal()
	b.lab("break", "flip-wal", "cp-3")
	if n := countDifferences(before, wal()); n != 1 {
		b.Errorf("flip-wal changed %d bytes", n)
	}
	before = wal()
	b.lab("break", "tear-wal", "cp-3")
	if after := wal(); len(after) >= len(before) || !bytes.HasPrefix(before, after) {
		b.Errorf("tear-wal left %d of %d bytes", len(after), len(before))
	}
	before = b.readFile("cp-3", db)
	b.lab("break", "flip-db", "cp-3")
	if n := countDifferences(before, b.readFile("cp-3", db)); n != 1 {
		b.Errorf("flip-db changed %d bytes", n)
	}
	b.lab("break", "truncate-db", "cp-3")
	if after := b.readFile("cp-3", db); len(after) != len(before)/2 {
		b.Errorf("truncate-db left %d of %d bytes", len(after), len(before))
	}
	b.lab("break", "wipe", "cp-3")
	if names, _ := glob("cp-3", "/var/lib/etcd/*"); len(names) != 0 {
		b.Errorf("wipe-data-dir left %v", names)
	}
	b.lab("power", "on", "cp-3")
	b.kubectl("get", "namespaces") // two of three are a quorum
	b.lab("heal")
	if out := b.lab("status"); strings.Contains(out, "broken:") {
		b.Errorf("heal did not clear the faults that cannot be undone:\n%s", out)
	}
}

func countDifferences(a, b []byte) int {
	if len(a) != len(b) {
		return -1
	}
	n := 0
	for i := range a {
		if a[i] != b[i] {
			n++
		}
	}
	return n
}
