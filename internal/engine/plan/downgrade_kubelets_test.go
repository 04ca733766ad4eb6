package plan_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/integration"
)

func TestDowngradeTo130WaitsForTheEarlierKubelets(t *testing.T) {
	for _, x := range []struct {
		listed   string
		unlisted cluster.NodeState
		refusal  string
	}{
		{"1.31.4", cluster.NodeState{Kubelet: "1.30.3", Ready: true}, "the kubelet on hm1 could start no containers"},
		{"1.30.3", cluster.NodeState{Kubelet: "1.31.4", Ready: true}, "the kubelet on w-9 could start no containers"},
		{"1.30.3", cluster.NodeState{Kubelet: "1.31.4"}, ""},
	} {
		w, c := upgraded("1.32.3")
		c.Downgrade.Version, x.unlisted.Name = "1.30.3", "w-9"
		w.Upgraded("m1", x.listed, "kubelet").Upgraded("m2", "1.30.3", "kubelet").Upgraded("m3", "1.30.3", "kubelet")
		w.EachObjects(func(o *cluster.APIObjects) { o.Nodes.Value = append(slices.Clone(o.Nodes.Value), x.unlisted) })
		_, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
		wantError(t, x.refusal, err, x.refusal)
	}
}

// heldKubelet installs and holds a kubelet in the current directory, and then selects an earlier repository.
const heldKubelet = `mkdir -p etc/apt/apt.conf.d etc/apt/preferences.d var/lib/dpkg var/lib/apt/lists var/cache/apt/archives var/log/apt p/DEBIAN
chmod 755 p/DEBIAN
touch var/lib/dpkg/status
cat >apt.conf <<END
Dir "$PWD/"; Dir::State::status "$PWD/var/lib/dpkg/status"; APT::Get::Assume-Yes "true"; APT::Sandbox::User "root";
DPkg::Options { "--root=$PWD"; "--log=$PWD/var/log/dpkg.log"; "--force-not-root"; };
END
repository() {
	mkdir $1
	printf 'Package: kubelet\nVersion: %s-1.1\nArchitecture: all\nMaintainer: test\nDescription: test\n' $1 >p/DEBIAN/control
	dpkg-deb --build p $1/k.deb
	{ cat p/DEBIAN/control; echo "Filename: ./k.deb"; echo "Size: $(wc -c <$1/k.deb)"; echo "SHA256: $(sha256sum <$1/k.deb | cut -c-64)"; } >$1/Packages
	echo "deb [trusted=yes] file:$PWD/$1 ./" >etc/apt/sources.list
}
repository 1.32.3
apt-get update
apt-get install kubelet
apt-mark hold kubelet
repository 1.31.4
`

func TestIntegrationAptCommandKeepsTheHold(t *testing.T) {
	integration.Require(t)
	if _, err := exec.LookPath("apt-get"); err != nil {
		t.Skip("there is no apt")
	}
	w, c := upgraded("1.32.3")
	command := c.Downgrade.KubeletAdvice(w.Upgraded("m1", "1.32.3", "kubelet").Facts).Args[2]
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", heldKubelet+command+"\ndpkg-query --admindir=var/lib/dpkg -W -f '${Status} ${Version}' kubelet")
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=/usr/sbin:" + os.Getenv("PATH"), "APT_CONFIG=" + cmd.Dir + "/apt.conf"}
	const want = "hold ok installed 1.31.4-1.1"
	if out, err := cmd.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), want) {
		t.Errorf("got %v and %s, want %q", err, out, want)
	}
}

// DNF5 has no --disableexcludes, and kubeadm's repository excludes the kubelet.
func TestDnfCommandLiftsTheExclusion(t *testing.T) {
	w, c := upgraded("1.32.3")
	const want = "dnf downgrade --setopt=disable_excludes=kubernetes kubelet-1.31.4"
	if got := c.Downgrade.KubeletAdvice(w.Upgraded("m1", "1.32.3", "kubelet").Facts).String(); !strings.Contains(got, want) {
		t.Errorf("got %s, want %q", got, want)
	}
}
