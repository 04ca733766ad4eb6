package nodehealth

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

func TestIdleRequiresEveryCondition(t *testing.T) {
	table := filepath.Join(t.TempDir(), "mounts")
	mounts := func(more string) cluster.Known[[]string] {
		if err := os.WriteFile(table, []byte("/dev/vda / ext4 rw 0 0\ntmpfs /var/lib/kubelet/pods/1/volumes/kubernetes.io~projected/token tmpfs rw 0 0\n"+more), 0o600); err != nil {
			t.Fatal(err)
		}
		return cluster.From(mountedVolumes(table))
	}
	for i, spoil := range []func(*HostFacts){
		func(*HostFacts) {},
		func(o *HostFacts) { o.Kubelet.Value = "activating" },
		func(o *HostFacts) { o.Kubelet.OK = false },
		func(o *HostFacts) { o.Pods.OK = false },
		func(o *HostFacts) { o.Pods.Value["1"] = "shop/db" },
		func(o *HostFacts) { o.Mounted.OK = false },
		func(o *HostFacts) {
			o.Mounted = mounts("/dev/rbd0 /var/lib/kubelet/plugins/kubernetes.io/csi/rbd/1/globalmount ext4 rw 0 0\n")
		},
	} {
		o := HostFacts{Kubelet: cluster.Is("inactive"), Pods: cluster.Is(map[string]string{}), Mounted: mounts("")}
		spoil(&o)
		if got := (Signs{Facts: map[string]HostFacts{"": o}}).state(inventory.Node{}); got != map[bool]State{true: Stopped, false: CutOff}[i == 0] {
			t.Errorf("case %d, %+v: got state %s; only case 0 is stopped, the others cut off", i, o, got)
		}
	}
}

func TestDetectsCorrelatedFailures(t *testing.T) {
	for _, x := range []struct {
		minutes []int // when some of the nine nodes failed
		want    string
	}{{[]int{0, 5, 10}, "[0 1 2] [kernel=6.2]"}, {[]int{0, 5, 11}, "[] []"}, {[]int{0, 60, 61, 62}, "[1 2 3] [kernel=6.2]"}} {
		in := inventory.New()
		for i := range 9 {
			n := inventory.Node{Ready: i >= len(x.minutes), Kernel: "6.1", Image: "Debian", Labels: map[string]string{"rack": fmt.Sprint(i % 2)}}
			if n.Name = fmt.Sprint(i); !n.Ready {
				n.Kernel, n.Since = "6.2", time.Unix(int64(60*x.minutes[i]), 0)
			}
			in.Nodes = append(in.Nodes, n)
		}
		if o := Evaluate(in, Signs{}); fmt.Sprint(o.Together, o.Shared) != x.want {
			t.Errorf("%v: got %v %v, want %s", x.minutes, o.Together, o.Shared, x.want)
		}
	}
}

func TestFillRejectsUnsafeValues(t *testing.T) {
	for id, plain := range map[string]bool{"aws:///eu-1a/i-0a": true, "": false, "--all": false, "x; reboot": false} {
		if got, err := (NodeStatus{ProviderID: id}).Fill([]string{"off", "id={providerID}"}); (err == nil) != plain || plain && got[1] != "id="+id {
			t.Errorf("%q: got %q, %v; want accepted=%v", id, got, err, plain)
		}
	}
}
