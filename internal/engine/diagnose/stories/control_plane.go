package stories

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// HealthyControlPlane returns three healthy members with Kubernetes on each host. Every fact is known.
// The newest backup is in a vault, where it was test-restored, and also exists as a snapshot file.
func HealthyControlPlane() *World {
	w := Serving()
	for i := range w.Facts.Hosts {
		h := &w.Facts.Hosts[i]
		n := h.Members[0].Name
		w.Facts.Config.Members[i].Run.StaticPod = "/etc/kubernetes/manifests/etcd.yaml"
		h.Asked, h.Answered = observedAt(), observedAt().Add(time.Second)
		h.Node = healthyHost(n)
		m := &h.Members[0]
		m.Certificates = []cluster.Known[cluster.Certificate]{cluster.Is(goodCert("/pki/"+n+"/server.crt", "server", n)), cluster.Is(goodCert("/pki/"+n+"/peer.crt", "peer", n))}
		m.Mount = cluster.Is(cluster.FileSystem{Role: "etcd-data", For: "/d/" + n, MountPoint: "/", Type: "ext4", Device: 1})
		m.WALSpace = cluster.Is(cluster.Space{Path: "/wal", TotalBytes: 1 << 40, FreeBytes: 1 << 39})
		m.Metrics = cluster.Is(cluster.EtcdMetrics{FsyncP99: 0.004, CommitP99: 0.008, HasLeader: true, LeaderChanges: 1})
		m.Process.Value.Since = observedAt().Add(-48 * time.Hour)
		m.Live.Value.Version, m.Live.Value.DBSize, m.Live.Value.DBInUse, m.Live.Value.DBQuota = "3.6.5", 50<<20, 40<<20, 2<<30
		hash := cluster.Is(cluster.HashKV{Revision: 90, CompactRevision: 10, Hash: 7})
		m.Live.Value.HashKV, m.Live.Value.CommonHash = hash, hash
		m.Hazards = cluster.Is(goodHazards())
		m.Health = []cluster.EtcdHealth{{URL: "http://127.0.0.1:2381", Health: cluster.Is(cluster.HealthAnswer{OK: true, Status: 200}),
			Live: cluster.Is(cluster.APIHealth{OK: true, Status: 200, Passed: 1}), Ready: cluster.Is(cluster.APIHealth{OK: true, Status: 200, Passed: 3})}}
		h.Node.Neighbours = cluster.Is(goodNeighbours(n))
	}
	for _, a := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} {
		w.Facts.Outside = append(w.Facts.Outside, cluster.APIServer{URL: "https://" + a + ":6443", Direct: true, NamedIn: "salvor.yaml", Layer: cluster.LayerHTTP,
			Live: healthyAPI(), Ready: healthyAPI(), Certificate: cluster.Is(goodCert("served", "apiserver", a))})
	}
	w.Facts.Outside = append(w.Facts.Outside, cluster.APIServer{URL: "https://10.0.0.100:6443", NamedIn: "salvor.yaml", Layer: cluster.LayerHTTP,
		Live: healthyAPI(), Ready: healthyAPI(), Certificate: cluster.Is(goodCert("served", "apiserver", "m1"))})
	w.Facts.Config.Snapshots = []cluster.SnapshotPlace{{Host: "hm1", Path: "/b"}}
	w.Facts.Hosts[0].Node.Places = []cluster.BackupPlace{{Path: "/b", Files: cluster.Is(1),
		Parts: cluster.Is([]string{cluster.PartCA, cluster.PartEtcdCA, cluster.PartAccounts, cluster.PartEncryption})}}
	w.Snapshot(70)
	s := &w.Facts.Hosts[0].Snapshots[0]
	s.Device, s.Hazards, s.Size, s.SHA256 = 9, cluster.Is(goodHazards()), 1<<20, "sha-of-the-snapshot"
	w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b-proven", Created: s.Modified, Revision: 70, ClusterID: ownClusterID.String(), KubeSystemUID: "uid",
		Proven: observedAt().Add(-30 * time.Minute), OnlineTargets: []string{"disk"}, SHA256: s.SHA256}})
	return w
}

func healthyAPI() cluster.Known[cluster.APIHealth] {
	return cluster.Is(cluster.APIHealth{OK: true, Status: 200, Passed: 40})
}

func goodObjects(n string) cluster.APIObjects {
	nodes := []cluster.NodeState{}
	for _, name := range []string{"hm1", "hm2", "hm3", "worker-1"} {
		nodes = append(nodes, cluster.NodeState{Name: name, Ready: true, Renewed: observedAt().Add(-time.Second)})
	}
	none := cluster.Is(cluster.Names{})
	return cluster.APIObjects{URL: "https://10.0.0." + n[1:] + ":6443", System: cluster.Is("uid"),
		Namespaces: cluster.Is([]string{"default", "kube-system", "made-since", "shop"}), Definitions: cluster.Is([]string{"orders.example.com"}),
		Nodes: cluster.Is(nodes), Endpoints: cluster.Is([]string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}),
		LostClaims: none, Missing: none, Terminating: none, Unavailable: none, FailClosedWebhooks: cluster.Is([]cluster.Webhook{{Object: "MutatingWebhookConfiguration/kruise", Name: "mpod.kb.io",
			Service: "kruise-system/kruise", Intercepts: []string{"pods"}, BackendReady: true}}), WebhookNames: cluster.Is([]string{"mpod.kb.io"}), Pods: cluster.Is([]string{"11111111-" + n}), LeasesAt: observedAt(),
		Leases: cluster.Is([]cluster.LeaseState{{Name: "kube-controller-manager", Holder: "hm1_a", Renewed: observedAt().Add(-time.Second)}, {Name: "kube-scheduler", Holder: "hm2_b", Renewed: observedAt().Add(-2 * time.Second)}})}
}

// Objects returns the API objects that were read on a member's host.
func (w *World) Objects(n string) *cluster.APIObjects { return &w.Node(n).Objects.Value }

// EachObjects applies change to the API objects on all hosts.
func (w *World) EachObjects(change func(*cluster.APIObjects)) *World {
	for _, n := range []string{"m1", "m2", "m3"} {
		change(w.Objects(n))
	}
	return w
}

// CoordinatorBalancer returns the coordinator's probe through the load balancer.
func (w *World) CoordinatorBalancer() *cluster.APIServer {
	return &w.Facts.Outside[len(w.Facts.Outside)-1]
}

func goodCert(path, use, name string) cluster.Certificate {
	return cluster.Certificate{Source: path, Use: use, Subject: "CN=" + name, Issuer: "CN=ca", Serial: "1", NotBefore: observedAt().Add(-24 * time.Hour),
		NotAfter: observedAt().Add(300 * 24 * time.Hour), DNSNames: []string{name}, SHA256: "sha-" + path}
}

func goodHazards() cluster.Hazards {
	return cluster.Hazards{Objects: 100, System: "uid", Authority: cluster.Is("digest-ca"), TokensSigned: cluster.Is(true),
		MasterLeases: []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}, Nodes: []string{"hm1", "hm2", "hm3"},
		Namespaces: cluster.Is([]string{"default", "kube-system", "shop"}), Definitions: cluster.Is([]string{"orders.example.com"})}
}

func healthyHost(n string) cluster.NodeFacts {
	ip := "10.0.0." + n[1:]
	node := cluster.NodeFacts{
		Pressure: cluster.Is(cluster.PressureFacts{CPU: cluster.Is(cluster.Pressure{Some: 12}), IO: cluster.Is(cluster.Pressure{Some: 3, Full: 1}),
			Memory: cluster.Is(cluster.Pressure{}), Steal: cluster.Is(0.0), Throttled: cluster.Is(0.0)}),
		Clock:     cluster.Is(cluster.ClockFacts{Synchronized: cluster.Is(true), System: observedAt(), RTC: cluster.Is(observedAt())}),
		Addresses: cluster.Is([]string{ip}),
		Hardware:  cluster.Is([]string{macOf(n)}),
		Units: cluster.Is([]cluster.Run{{Component: "kubelet", Source: "systemd:kubelet.service", State: "active/running", Boot: "enabled"},
			{Component: "containerd", Source: "systemd:containerd.service", State: "active/running", Restarts: 1}}),
		Containers: cluster.Is([]cluster.Run{{Component: "etcd", Source: "cri:etcd-h" + n, State: "running"},
			{Component: "kube-apiserver", Source: "cri:kube-apiserver-h" + n, State: "running", Restarts: 3,
				Last: cluster.Is(cluster.RunEnd{Exit: 137, Reason: "Error", Started: observedAt().Add(-25 * time.Minute), Ended: observedAt().Add(-20 * time.Minute), Seconds: 300})}}),
		Kernel: cluster.Is([]cluster.LogMatch{}),
		Logs: []cluster.LogFacts{{Component: "etcd", Member: n, Source: "/log/etcd", Signs: cluster.Is([]cluster.LogMatch{})},
			{Component: "kube-apiserver", Source: "/log/apiserver", Signs: cluster.Is([]cluster.LogMatch{})},
			{Component: "kube-controller-manager", Source: "/log/kcm", Signs: cluster.Is([]cluster.LogMatch{})},
			{Component: "kubelet", Source: "/log/kubelet", Signs: cluster.Is([]cluster.LogMatch{})},
			{Component: "containerd", Source: "/log/containerd", Signs: cluster.Is([]cluster.LogMatch{})}},
	}
	for role, path := range map[string]string{"root": "/", "kubelet": "/var/lib/kubelet", "snapshots": "/b", "etcd-data": "/d/" + n} {
		device := uint64(1)
		if role == "snapshots" {
			device = 9
		}
		node.FileSystems = append(node.FileSystems, cluster.Is(cluster.FileSystem{Role: role, For: path, Device: device,
			Space: cluster.Space{Path: path, TotalBytes: 1 << 40, FreeBytes: 1 << 39, TotalInodes: 1 << 20, FreeInodes: 1 << 19}}))
	}
	k := cluster.KubernetesFacts{Present: true,
		Kubelet: cluster.Is(cluster.ServiceFacts{Unit: "kubelet", Active: "active", Sub: "running", Process: cluster.Is(true), Answers: cluster.Is(true)}),
		Runtime: cluster.Is(cluster.ServiceFacts{Unit: "containerd", Active: "active", Sub: "running", Process: cluster.Is(true), Answers: cluster.Is(true), Endpoint: "/run/containerd/containerd.sock"}),
		Encrypt: cluster.Is(cluster.EncryptionFacts{Path: "/etc/kubernetes/enc.yaml", Keys: []string{"aescbc/key1"}}),
		Running: cluster.Is(map[string]cluster.ProcessInfo{})}
	k.Images = cluster.Is([]cluster.Image{{Name: "registry.k8s.io/pause:3.10", For: []string{cluster.SandboxImage}, Present: true}})
	var manifests []cluster.Manifest
	for _, p := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		k.Running.Value[p] = cluster.ProcessInfo{PID: 1, Command: []string{"/usr/bin/" + p, "--v=2"}}
		k.Images.Value = append(k.Images.Value, cluster.Image{Name: "registry.k8s.io/" + p + ":v1", For: []string{p}, Present: true})
		manifests = append(manifests, cluster.Manifest{Path: "/etc/kubernetes/manifests/" + p + ".yaml", Pod: cluster.Is(cluster.StaticPod{Name: p, Namespace: "kube-system", Command: []string{p, "--v=2"}})})
	}
	k.Manifests = cluster.Is(manifests)
	k.Served = []cluster.KubeCertificate{{Role: "kubelet", Path: "served:https://127.0.0.1:10250", Certificate: cluster.Is(goodCert("served:https://127.0.0.1:10250", "kubelet", n))}}
	for _, role := range []string{"ca", "etcd-ca", "front-proxy-ca", "apiserver", "apiserver-etcd-client", "apiserver-kubelet-client", "front-proxy-client", "kubelet-client", "kubeconfig"} {
		path := "/etc/kubernetes/pki/" + role + ".crt"
		k.Certs = append(k.Certs, cluster.KubeCertificate{Role: role, Path: path, Certificate: cluster.Is(goodCert(path, role, n)), Authority: "/ca.crt", Issued: cluster.Is(true), KeyFits: cluster.Is(true)})
	}
	for _, name := range []string{"ca", "etcd-ca", "front-proxy-ca", "service-account-public", "service-account-private", "encryption-config"} {
		digest := "digest-" + name
		if name == "service-account-private" {
			digest = "digest-service-account-public"
		}
		k.Identity = append(k.Identity, cluster.Fingerprint{Name: name, Path: "/etc/kubernetes/" + name, Digest: cluster.Is(digest)})
	}
	k.Configs = []cluster.KubeConfig{{Path: "/etc/kubernetes/admin.conf", Server: cluster.Is("https://10.0.0.100:6443"), CA: cluster.Is("digest-ca")}}
	node.Kubernetes = cluster.Is(k)
	healthy := healthyAPI()
	node.Pods = cluster.Is([]cluster.RunningPod{{Namespace: "default", Name: "web", UID: "11111111-" + n, Created: observedAt().Add(-time.Hour)}})
	node.Objects = cluster.Is(goodObjects(n))
	served := goodCert("/etc/kubernetes/pki/apiserver.crt", "apiserver", n)
	node.APIServers = []cluster.APIServer{
		{URL: "https://" + ip + ":6443", Direct: true, NamedIn: "kube-apiserver.yaml", Layer: cluster.LayerHTTP, Live: healthy, Ready: healthy, Certificate: cluster.Is(served)},
		{URL: "https://10.0.0.100:6443", NamedIn: "/etc/kubernetes/admin.conf", Layer: cluster.LayerHTTP, Live: healthy, Ready: healthy, Certificate: cluster.Is(served)}}
	return node
}

// macOf returns the MAC address of a member's host.
func macOf(n string) string { return "02:00:00:00:00:0" + n[1:] }

// goodNeighbours returns the neighbor table of a host that has just contacted all others. The virtual
// IP is on a separate host.
func goodNeighbours(n string) []cluster.Neighbour {
	var out []cluster.Neighbour
	for _, o := range []string{"m1", "m2", "m3"} {
		if o != n {
			out = append(out, cluster.Neighbour{Address: "10.0.0." + o[1:], Hardware: macOf(o), Device: "eth0", Confirmed: true, Seconds: 0.2})
		}
	}
	return append(out, cluster.Neighbour{Address: "10.0.0.100", Hardware: "02:00:00:00:00:99", Device: "eth0", Confirmed: true, Seconds: 0.1})
}

// Neighbour returns the neighbor table entry for an address on a member's host.
func (w *World) Neighbour(n, address string) *cluster.Neighbour {
	for i, x := range w.Node(n).Neighbours.Value {
		if x.Address == address {
			return &w.Node(n).Neighbours.Value[i]
		}
	}
	panic(address)
}

// Image returns the image that a pod on a member's host needs.
func (w *World) Image(n, pod string) *cluster.Image {
	for i, x := range w.Kube(n).Images.Value {
		if x.For[0] == pod {
			return &w.Kube(n).Images.Value[i]
		}
	}
	panic(pod)
}

// Exited makes a component's container on a member's host exit a minute ago, without a restart.
func (w *World) Exited(n, component, reason string, exit int, seconds float64) *World {
	delete(w.Kube(n).Running.Value, component)
	e := cluster.RunEnd{Exit: exit, Reason: reason, Seconds: seconds, Ended: observedAt().Add(-time.Minute)}
	e.Started = e.Ended.Add(-time.Duration(seconds * float64(time.Second)))
	runs := &w.Node(n).Containers.Value
	for i, r := range *runs {
		if r.Component == component {
			(*runs)[i].State, (*runs)[i].Last = "exited", cluster.Is(e)
			return w
		}
	}
	*runs = append(*runs, cluster.Run{Component: component, Source: "cri:" + component + "-h" + n, State: "exited", Restarts: 5, Last: cluster.Is(e)})
	return w
}

// NoLog removes a component's logs on a member's host, as after a log rotation or a disk loss.
func (w *World) NoLog(n, component string) *World {
	node := w.Node(n)
	node.Logs = slices.DeleteFunc(node.Logs, func(l cluster.LogFacts) bool { return l.Component == component })
	return w
}

// WithoutVault removes the vault, which leaves only the snapshot files.
func (w *World) WithoutVault() *World {
	w.Facts.Backups = cluster.Known[[]cluster.BackupFacts]{}
	return w
}

// Node returns the facts of a member's host, for modification.
func (w *World) Node(n string) *cluster.NodeFacts {
	for i := range w.Facts.Hosts {
		if w.Facts.Hosts[i].Name == "h"+n {
			return &w.Facts.Hosts[i].Node
		}
	}
	panic(n)
}

// Kube returns the Kubernetes facts of a member's host.
func (w *World) Kube(n string) *cluster.KubernetesFacts { return &w.Node(n).Kubernetes.Value }

// Logged adds a line from a minute ago to a component's log on a member's host.
func (w *World) Logged(n, component string, cause cluster.Cause, count int) *World {
	return w.LoggedAt(n, component, cause, count, observedAt().Add(-time.Minute))
}

// LoggedAt is like Logged for a line with the given time.
func (w *World) LoggedAt(n, component string, cause cluster.Cause, count int, when time.Time) *World {
	sign := cluster.LogMatch{Cause: cause, Count: count, Sample: "said: " + string(cause), Last: when}
	sign.Names = cluster.NamesInLogLine(cause, sign.Sample)
	node := w.Node(n)
	if component == "kernel" {
		node.Kernel.Value = append(node.Kernel.Value, sign)
		return w
	}
	for i := range node.Logs {
		if node.Logs[i].Component == component {
			node.Logs[i].Signs.Value = append(node.Logs[i].Signs.Value, sign)
		}
	}
	return w
}

// Cert returns a Kubernetes certificate on a member's host.
func (w *World) Cert(n, role string) *cluster.KubeCertificate {
	for i, c := range w.Kube(n).Certs {
		if c.Role == role {
			return &w.Kube(n).Certs[i]
		}
	}
	panic(role)
}

// ExpireCert makes a certificate expire three hours ago on the hosts of the named members.
func (w *World) ExpireCert(role string, ns ...string) *World {
	for _, n := range ns {
		w.Cert(n, role).Certificate.Value.NotAfter = observedAt().Add(-3 * time.Hour)
	}
	return w
}

// Fingerprint returns the fingerprint of a CA, key or configuration file on a member's host.
func (w *World) Fingerprint(n, name string) *cluster.Fingerprint {
	for i, f := range w.Kube(n).Identity {
		if f.Name == name {
			return &w.Kube(n).Identity[i]
		}
	}
	panic(name)
}

// API returns a host's probe of its own API server.
func (w *World) API(n string) *cluster.APIServer { return &w.Node(n).APIServers[0] }

// Balancer returns a host's probe through the load balancer.
func (w *World) Balancer(n string) *cluster.APIServer { return &w.Node(n).APIServers[1] }

// Restore removes all data except the snapshot, and returns the snapshot's hazards for modification.
func (w *World) Restore() *cluster.Hazards {
	w.Gone("m1", "m2", "m3").WithoutVault()
	return &w.Facts.Hosts[0].Snapshots[0].Hazards.Value
}

// Started sets how long ago a component's process was started.
func (w *World) Started(n, component string, ago time.Duration) {
	p := w.Kube(n).Running.Value[component]
	p.Since = w.Facts.At.Add(-ago)
	w.Kube(n).Running.Value[component] = p
}
