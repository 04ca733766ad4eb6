package remedy

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"
)

func TestHolderOfAPortIsNamed(t *testing.T) {
	n := newNode(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	n.must(err)
	defer l.Close()
	socket, err := l.(*net.TCPListener).File()
	n.must(err)
	defer socket.Close()
	holder := exec.Command("sleep", "600")
	holder.Stdin = socket
	n.must(holder.Start())
	defer func() { _, _ = holder.Process.Kill(), holder.Wait() }()
	_, taken := net.Listen("tcp", l.Addr().String())
	if r := n.repair("kube-apiserver", taken.Error()); len(r.Steps) > 0 || !strings.Contains(fmt.Sprint(r.Manual), fmt.Sprintf("sleep (PID %d) holds port", holder.Process.Pid)) {
		t.Errorf("got %v and %v, want only advice that names the holder", r.Steps, r.Manual)
	}
}

func TestNamespaceInAnErrorPointsAtNoLine(t *testing.T) {
	n := newNode(t)
	n.write(apiManifest, strings.Replace(strings.ReplaceAll(n.read(apiManifest), "  namespace: kube-system\n", ""), "metadata:\n", "metadata:\n  namespace: kube-system\n", 1))
	if r := n.repair("kube-apiserver", `cannot get resource "leases" in the namespace "kube-system"`); strings.Contains(fmt.Sprint(r.Manual), "points at line") {
		t.Errorf("got the advice %v, want none about a line", r.Manual)
	}
}

func TestAPortThatIsFreeAgainOnlyNeedsARestart(t *testing.T) {
	n := newNode(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	n.must(err)
	_, taken := net.Listen("tcp", l.Addr().String())
	n.must(l.Close())
	if r := n.repair("kube-apiserver", taken.Error()); !r.OnlyRestarts() || !strings.Contains(r.Summary(), "is free now") {
		t.Errorf("got %v and %v, want a restart", r.Steps, r.Manual)
	}
}
