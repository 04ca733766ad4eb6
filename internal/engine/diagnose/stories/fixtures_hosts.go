package stories

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func hostFixtures() []Fixture {
	return []Fixture{
		{Code: rules.HostUnreachable, Break: func(w *World) { w.Unreached("m2") }},
		{Code: rules.HostGivenUp, Break: func(w *World) { w.Unreached("m2").GivenUp("m2") }},
		{Code: rules.ClockSkew, Uncaptured: needsClock, Break: func(w *World) { w.Facts.Hosts[1].Reached.Value.Clock = observedAt().Add(-2 * time.Hour) }},
		{Code: rules.HardwareClock, Uncaptured: needsClock, Break: func(w *World) { w.Node("m1").Clock.Value.RTC = cluster.Is(observedAt().AddDate(-6, 0, 0)) }},
		{Code: rules.ClockUnsynced, Uncaptured: needsClock, Break: func(w *World) { w.Node("m1").Clock.Value.Synchronized = cluster.Is(false) }},
		{Code: rules.DiskIOError, Uncaptured: "needs a disk that fails", Break: func(w *World) { w.Logged("m2", "kernel", cluster.CauseIOError, 3) }},
		{Code: rules.OutOfMemory, Uncaptured: "needs the kernel log of a host that runs out of memory", Break: func(w *World) { w.Logged("m2", "kernel", cluster.CauseOOM, 1) }},
		{Code: rules.OutOfMemory, Break: func(w *World) { w.Exited("m2", "kube-scheduler", cluster.ReasonOOM, 137, 900) }},
		{Code: rules.OutOfMemory, Break: func(w *World) {
			w.Node("m2").Units.Value[0].Last = cluster.Is(cluster.RunEnd{Exit: 137, Signal: 9, Reason: cluster.ResultOOM, Ended: observedAt().Add(-time.Minute), Seconds: 40})
		}},
		{Code: rules.CPUStarved, Uncaptured: "needs a CPU-starved host in the lab", Break: func(w *World) {
			w.Logged("m2", "etcd", cluster.CauseLateHeartbeat, 40)
			w.Node("m2").Pressure.Value.CPU.Value.Some = 91
		}},
		{Code: rules.CPUStarved, Break: func(w *World) {
			w.Logged("m2", "etcd", cluster.CauseSlowApply, 40)
			w.Node("m2").Pressure.Value.Throttled.Value = 70
		}},
		{Code: rules.CPUStarved, Break: func(w *World) {
			w.Logged("m2", "etcd", cluster.CauseLateHeartbeat, 40)
			w.Node("m2").Pressure.Value.Steal.Value = 45
		}},
		{Code: rules.NotEnabled, Uncaptured: "needs systemd in the lab", Break: func(w *World) { w.Node("m2").Units.Value[0].Boot = "disabled" }},
		{Code: rules.MemoryStarved, Uncaptured: "needs a memory-starved host in the lab", Break: func(w *World) { w.Node("m2").Pressure.Value.Memory.Value = cluster.Pressure{Some: 60, Full: 34} }},
		{Code: rules.TooManyOpenFiles, Break: func(w *World) { w.Logged("m2", "etcd", cluster.CauseTooManyFiles, 9) }},
		{Code: rules.DiskReadOnly, Break: func(w *World) { w.Dead("m2"); w.Member("m2").Space.Value.ReadOnly = true }},
		{Code: rules.DiskFull, Break: func(w *World) { w.Dead("m2"); w.Member("m2").Space.Value.FreeBytes = 1000 }},
		{Code: rules.DiskFull, Break: func(w *World) { w.Dead("m2"); w.Member("m2").WALSpace.Value.FreeBytes = 1000 }},
		{Code: rules.DiskFull, Break: func(w *World) {
			w.Dead("m2")
			w.Member("m2").Space.Value.TotalInodes, w.Member("m2").Space.Value.FreeInodes = 1<<20, 0
		}},
		{Code: rules.DiskFilling, Break: func(w *World) {
			w.Member("m2").Space.Value.TotalBytes, w.Member("m2").Space.Value.FreeBytes = 100<<30, 1<<30
		}},
		{Code: rules.NodeDiskFull, Break: func(w *World) {
			for i, f := range w.Node("m2").FileSystems {
				if f.Value.Role == "kubelet" {
					w.Node("m2").FileSystems[i].Value.FreeBytes = 0
				}
			}
		}},
		{Code: rules.DataDirUnmounted, Break: func(w *World) {
			w.Gone("m2")
			w.Member("m2").Mount.Value.Expected, w.Member("m2").Mount.Value.ExpectedBy = "/d", "/etc/fstab"
		}},
		{Code: rules.AddressOnTwoHosts, Uncaptured: needsLab, Break: func(w *World) {
			for _, n := range []string{"m1", "m2"} {
				w.Node(n).Addresses.Value = append(w.Node(n).Addresses.Value, "10.0.0.100")
			}
		}},
		{Code: rules.AddressOnTwoHosts, Break: func(w *World) { // the other hosts resolve it to an unknown MAC address
			w.Node("m2").Addresses.Value = append(w.Node("m2").Addresses.Value, "10.0.0.100")
		}},
		Fixture{Code: rules.AddressOutdated, Break: func(w *World) {
			w.Node("m2").AddressUse = cluster.Is(cluster.AddressFacts{Outdated: []string{"/var/lib/kubelet/kubeadm-flags.env"}, NodeName: "m2"})
		}}.uncaptured(needsRuntime),
		{Code: rules.AddressNotHere, Break: func(w *World) {
			w.API("m2").Layer, w.API("m2").Ready = cluster.LayerNone, cluster.Unknown[cluster.APIHealth]("not reached")
			w.Node("m2").Addresses.Value = []string{unknownAddress}
		}},
	}
}
