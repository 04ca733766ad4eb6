package remedy

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// kubeletTrouble returns the trouble of a kubelet that runs, and repeats an error.
func (n *testNode) kubeletTrouble(link cluster.LinkName, message string) cluster.Trouble {
	all := n.Programs("containerd")
	p := all[slices.IndexFunc(all, func(p cluster.Program) bool { return p.Name == "kubelet" })]
	p.Since, p.Errors = time.Now().Add(time.Minute), []string{message}
	return cluster.Trouble{Link: link, At: time.Now().Add(time.Hour), Suspects: []cluster.Program{p}}
}

func (n *testNode) remedyFor(t cluster.Trouble) cluster.Remedy {
	r, _ := propose(n.Context(), n.Host, t, func(string) (stored, error) { return n.data, nil })
	return r
}

func TestOneHypothesisAtATime(t *testing.T) {
	n := newNode(t)
	n.protect()
	n.edit(kubeletConfig, "port: 10250", "port: 10259")
	trouble := n.kubeletTrouble(cluster.LinkKubelet, "cannot listen on 10259")
	trouble.NodeName = "master"
	for _, want := range []string{"restore config.yaml from the last known good state", "keep the node name master", ""} {
		got := n.remedyFor(trouble).Summary()
		if got != want {
			t.Fatalf("after %q: got %q, want %q", trouble.Tried, got, want)
		}
		trouble.Tried = append(trouble.Tried, got)
	}
}

func TestUnrelatedChangeIsNotBlamedForDNS(t *testing.T) {
	n := newNode(t)
	n.write(kubeletConfig, n.read(kubeletConfig)+"clusterDNS: [10.96.0.10]\n")
	n.protect()
	n.edit(kubeletConfig, "maxPods: 110", "maxPods: 200")
	if r := n.remedyFor(n.kubeletTrouble(cluster.LinkDNS, "10.96.0.10: i/o timeout")); len(r.Steps) > 0 {
		t.Errorf("got %q, want no repair", r.Summary())
	}
	n.edit(kubeletConfig, "10.96.0.10", "10.96.0.53")
	if r := n.remedyFor(n.kubeletTrouble(cluster.LinkDNS, "10.96.0.53: i/o timeout")); !strings.HasPrefix(r.Summary(), "restore config.yaml") {
		t.Errorf("another address: got %q, want the file restored", r.Summary())
	}
}

func TestMissingPluginIsLinked(t *testing.T) {
	n := newNode(t)
	trouble := n.kubeletTrouble(cluster.LinkPodNetwork, `plugin type="bridge" failed (add): failed to find plugin "bridge" in path [/usr/lib/cni]`)
	n.write("/opt/cni/bin/bridge", "a program")
	for mode, want := range map[os.FileMode]string{0o755: "link /usr/lib/cni/bridge to /opt/cni/bin/bridge", 0o644: "", 0o777: ""} {
		n.must(os.Chmod(n.Path("/opt/cni/bin/bridge"), mode))
		if r := n.remedyFor(trouble); r.Summary() != want || (len(r.Manual) > 0) != (want == "") {
			t.Errorf("mode %o: got %q and the advice %v, want %q or else advice", mode, r.Summary(), r.Manual, want)
		}
	}
}

func TestStoredSandboxImageGetsTheWantedName(t *testing.T) {
	const stored = "registry.k8s.io/pause:3.10"
	n := newNode(t)
	for wanted, want := range map[string]string{
		"k8s.gcr.io/pause:3.6": "tag the image " + stored + " as k8s.gcr.io/pause:3.6", "mirror:5000/k8s/pause:3.6": "tag the image " + stored + " as mirror:5000/k8s/pause:3.6",
		stored: "", "pause:3.6": "", "k8s.gcr.io/pause@sha256:0a": "", "--all": "",
	} {
		trouble := n.kubeletTrouble(cluster.LinkPodNetwork, `failed to pull image "`+wanted+`": failed to pull and unpack image`)
		d := draft{Remedy: cluster.Remedy{Trouble: trouble}, host: n.Host, pauseImage: func() (string, error) { return stored, nil }}
		if d.correctPodNetwork(trouble.Suspects[0]); d.Summary() != want {
			t.Errorf("%s: got %q, want %q", wanted, d.Summary(), want)
		}
	}
}

func TestOnlyLeakedAddressesAreReleased(t *testing.T) {
	n := newNode(t)
	for name, owner := range map[string]string{"pods/10.244.1.2": "running\r\neth0", "pods/10.244.1.3": "gone\r\neth0", "pods/10.244.1.4": "",
		"pods/last_reserved_ip.0": "10.244.1.4", "podman/10.88.0.2": "other\r\neth0"} {
		n.write("/var/lib/cni/networks/"+name, owner)
	}
	trouble := n.kubeletTrouble(cluster.LinkPodNetwork, "failed to allocate for range 0: no IP addresses available in range set: 10.244.1.1-10.244.1.254")
	released := func(at time.Time, err error) (names []string) {
		d := draft{Remedy: cluster.Remedy{Trouble: trouble}, host: n.Host, sandboxes: func() ([]string, error) { return []string{"running"}, err }}
		d.Trouble.At = at
		d.correctPodNetwork(trouble.Suspects[0])
		for _, f := range d.files {
			names = append(names, strings.TrimPrefix(f.Name, "/var/lib/cni/networks/"))
		}
		return names
	}
	if got := released(trouble.At, nil); !slices.Equal(got, []string{"pods/10.244.1.3", "pods/10.244.1.4"}) {
		t.Errorf("got %v, want the two without a sandbox", got)
	}
	if got := slices.Concat(released(n.File("/var/lib/cni").Changed, nil), released(trouble.At, errors.New("no runtime"))); len(got) > 0 {
		t.Errorf("new reservations, or no list of sandboxes: got %v, want none", got)
	}
}

func TestProxyLeavesSystemdsEnvironment(t *testing.T) {
	n := newNode(t)
	trouble := n.kubeletTrouble(cluster.LinkKubelet, "proxyconnect tcp: dial tcp 127.0.0.1:3128: connect: connection refused")
	for proxy, canUndo := range map[string]bool{"http://127.0.0.1:3128": true, "http://me:hunter2@127.0.0.1:3128": false} {
		d := draft{Remedy: cluster.Remedy{Trouble: trouble}, host: n.Host, manager: func() []string { return []string{"LANG=C", "HTTPS_PROXY=" + proxy} }}
		d.bypassProxy(trouble.Suspects[0])
		if len(d.Commands) != 1 || strings.Join(d.Commands[0].Run, " ") != "systemctl unset-environment HTTPS_PROXY" || (d.Commands[0].Undo != nil) != canUndo {
			t.Errorf("%s: got %+v, want only the proxy unset, and no password", proxy, d.Commands)
		}
	}
}

func TestDNSAddressIsCorrectedWithoutARecord(t *testing.T) {
	for setting, want := range map[string]string{"clusterDNS:\n- 10.96.0.1\n": "+ 10.96.0.10", `clusterDNS: ["10.96.0.1"]` + "\n": `+ clusterDNS: ["10.96.0.10"]`, "clusterDNS: [169.254.20.10]\n": ""} {
		n := newNode(t)
		n.write(kubeletConfig, n.read(kubeletConfig)+setting)
		trouble := n.kubeletTrouble(cluster.LinkDNS, "i/o timeout")
		trouble.DNS = "10.96.0.10"
		got := ""
		for _, e := range n.remedyFor(trouble).Edits {
			last := e.Change.Lines[len(e.Change.Lines)-1]
			got = last.Op + " " + strings.TrimPrefix(last.Text, "- ")
		}
		if got != want {
			t.Errorf("%q: got the change %q, want %q", setting, got, want)
		}
	}
}

func TestLeftoverNetworkConfigurationIsNamed(t *testing.T) {
	n := newNode(t)
	trouble := n.kubeletTrouble(cluster.LinkPodNetwork, `plugin type="multus-shim" name="multus" failed (add): connection refused`)
	n.write("/etc/cni/net.d/00-multus.conf", `{"type": "multus-shim"}`)
	if r := n.remedyFor(trouble); strings.HasPrefix(r.ManualCommand, "mv ") {
		t.Errorf("the only configuration: got %q, want it to stay", r.ManualCommand)
	}
	n.write("/etc/cni/net.d/10-bridge.conflist", `{"plugins": [{"type": "bridge"}]}`)
	if r := n.remedyFor(trouble); r.ManualCommand != "mv /etc/cni/net.d/00-multus.conf /etc/cni/" || len(r.Steps) > 0 {
		t.Errorf("got %q and the steps %v, want only a command for a person", r.ManualCommand, r.Steps)
	}
}

func TestOnlyTheRequestedFileIsPutBack(t *testing.T) {
	n := newNode(t)
	n.protect()
	n.edit(kubeletConfig, "maxPods: 110", "maxPods: 200")
	n.write(runtimeConfig, n.read(runtimeConfig)+"oom_score = 1\n")
	trouble := cluster.Trouble{Link: cluster.LinkRuntime, At: time.Now(), Suspects: n.Programs("containerd"), Undo: []string{kubeletConfig}}
	if r := n.remedyFor(trouble); len(r.Edits) != 1 || r.Edits[0].Change.Name != kubeletConfig || !slices.Equal(r.Restart, []string{"kubelet"}) {
		t.Errorf("got %q and the restarts %q, want only the kubelet's file and the kubelet", r.Summary(), r.Restart)
	}
	trouble.Undo = []string{"/etc/kubernetes/pki/apiserver.crt"}
	n.writeCA(trouble.Undo[0], time.Now())
	if r := n.remedyFor(trouble); len(r.Edits) > 0 || len(r.Manual) != 1 {
		t.Errorf("a certificate: got %q and the advice %q, want only a refusal", r.Summary(), r.Manual)
	}
}
