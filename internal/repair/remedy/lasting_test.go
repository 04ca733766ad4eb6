package remedy

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func TestSwapStaysOff(t *testing.T) {
	const root, swapoff, mask = "/dev/vda / ext4 defaults\n", "{[swapoff -a] [swapon /swap.img]  false}", " {[systemctl mask swap.target] [systemctl unmask swap.target]  false}"
	for _, c := range []struct{ fstab, want, commands string }{
		{"/swap.img\tnone\tswap\tsw\t0 0\n", "/swap.img\tnone\tswap\tsw,noauto\t0 0\n", swapoff},
		{"/swap.img none swap\n", "/swap.img none swap noauto\n", swapoff},
		{"#/swap.img none swap sw\n", "#/swap.img none swap sw\n", swapoff + mask},
	} {
		n := newNode(t)
		n.write("/proc/swaps", "Filename\n/swap.img file\n")
		n.write("/etc/fstab", root+c.fstab)
		r := n.repair("kubelet", "running with swap on is not supported")
		if fmt.Sprint(r.Commands) != "["+c.commands+"]" || n.read("/etc/fstab") != root+c.want {
			t.Errorf("got %v and %q, want %s and %q", r.Commands, n.read("/etc/fstab"), c.commands, c.want)
		}
	}
}

func TestKernelSettingsSurviveAReboot(t *testing.T) {
	n := newNode(t)
	n.write("/proc/sys/vm/overcommit_memory", "1\n")
	n.write("/sys/module/br_netfilter/refcnt", "0\n")
	n.protect()
	n.write("/proc/sys/vm/overcommit_memory", "0\n")
	n.must(os.RemoveAll(n.Path("/sys/module")))
	r := n.repair("kubelet", "invalid kernel flag: vm/overcommit_memory, expected value: 1; br_netfilter is not loaded")
	if len(r.Commands) != 2 || n.read(sysctlsAtBoot) != "vm.overcommit_memory=1\n" || n.read(modulesAtBoot) != "br_netfilter\n" {
		t.Errorf("got %v, and at boot %q and %q; want both settings now and at boot", r.Commands, n.read(sysctlsAtBoot), n.read(modulesAtBoot))
	}
}

// A package has replaced containerd's file with its default.
func TestEnabledCRIHasTheKubeletsCgroupDriver(t *testing.T) {
	const stock = "disabled_plugins = [\"cri\"]\n\n#root = \"/var/lib/containerd\"\n"
	for _, protected := range []bool{true, false} {
		n := newLivedNode(t, "kubeadm", protected)
		want := n.read(runtimeConfig)
		if !protected {
			want = "disabled_plugins = []\n\n#root = \"/var/lib/containerd\"\n[plugins.cri.containerd.runtimes.runc]\n  runtime_type = \"io.containerd.runc.v2\"\n" +
				"[plugins.cri.containerd.runtimes.runc.options]\n  SystemdCgroup = true\n"
		}
		n.write(runtimeConfig, stock)
		trouble := n.trouble(failure{program: "containerd"})
		trouble.Suspects[0].Since = time.Now()
		if r := n.apply(trouble); n.read(runtimeConfig) != want || len(r.Warnings) == 0 != protected {
			t.Errorf("protected %t: got the warnings %v and\n%s\nwant\n%s", protected, r.Warnings, n.read(runtimeConfig), want)
		}
	}
}

func TestWithSystemdCgroup(t *testing.T) {
	const runc = `[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc`
	for text, want := range map[string]string{
		"version = 2\n" + runc + "]\n":         runc + ".options]\n  SystemdCgroup = true\n",
		"version = 2\n" + runc + ".options]\n": "  SystemdCgroup = true\n",
		"version = 3\n": "[plugins.\"io.containerd.cri.v1.runtime\".containerd.runtimes.runc]\n  runtime_type = \"io.containerd.runc.v2\"\n" +
			"[plugins.\"io.containerd.cri.v1.runtime\".containerd.runtimes.runc.options]\n  SystemdCgroup = true\n",
	} {
		if got := withSystemdCgroup(text); got != text+want {
			t.Errorf("got\n%s\nwant\n%s", got, text+want)
		}
	}
}

func TestRestoredKubeletHasTheRuntimesCgroupDriver(t *testing.T) {
	n := newLivedNode(t, "kubeadm", false)
	n.edit(runtimeConfig, "SystemdCgroup = true", "SystemdCgroup = false")
	n.remove(kubeletConfig)
	r := n.recover(failure{"kubelet", "failed to load kubelet config file"})
	if !strings.Contains(n.read(kubeletConfig), "\ncgroupDriver: cgroupfs\n") || len(r.Edits) != 1 {
		t.Errorf("got %v and\n%s\nwant only the kubelet's file, with containerd's driver", r.Steps, n.read(kubeletConfig))
	}
}

func TestExperimentalFlagsAreTranslated(t *testing.T) {
	n := newLivedNode(t, "kubeadm", false)
	n.edit(etcdManifest, "3.5.15", "3.7.3")
	want := strings.NewReplacer("--experimental-initial-corrupt-check=true", "--feature-gates=InitialCorruptCheck=true", "--experimental-watch", "--watch").Replace(n.read(etcdManifest))
	if r := n.recover(failure{"etcd", "flag provided but not defined: -experimental-initial-corrupt-check"}); n.read(etcdManifest) != want {
		t.Errorf("got %v and\n%s\nwant\n%s", r.Steps, n.read(etcdManifest), want)
	}
	const unit = "ExecStart=etcd --experimental-compact-hash-check-enabled --feature-gates=LeaseCheckpoint=true --experimental-initial-corrupt-check=false\n"
	if got, want := withoutExperimental(unit), "ExecStart=etcd --feature-gates=InitialCorruptCheck=false,CompactHashCheck=true,LeaseCheckpoint=true \n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
