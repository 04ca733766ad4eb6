package stories

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TokenID identifies the token of the servers that AsServers creates.
const TokenID = "0123456789ab"

// HealthyServers is HealthyControlPlane with embedded members.
func HealthyServers() *World { return HealthyControlPlane().AsServers() }

// AsServers turns every member into a k3s server. m1 created the cluster, and the others joined it.
// Call it after adding snapshots, so that they get the token too.
func (w *World) AsServers() *World {
	const unit = "k3s.service"
	w.Facts.Config.Kubernetes.Nodes = nil
	for i, m := range w.Facts.Config.Members {
		w.Facts.Config.Members[i].Run = cluster.Supervisor{Systemd: unit, Distribution: cluster.K3s}
		w.Facts.Config.Kubernetes.Nodes = append(w.Facts.Config.Kubernetes.Nodes, cluster.Node{Host: m.Host, Distribution: cluster.K3s, Kubelet: unit,
			APIServer: cluster.Component{Systemd: unit}, API: "https://10.0.0." + m.Name[1:] + ":6443", Kubeconfig: "/k3s/server/cred/admin.kubeconfig"})
		if _, observed := w.Facts.Member(m.Name); observed {
			w.asServer(m)
		}
	}
	for _, h := range w.Facts.Hosts {
		for i := range h.Snapshots {
			addToken(&h.Snapshots[i].Hazards)
			addNameSuffixes(h.Snapshots[i].DB.Value.Members)
		}
	}
	return w
}

func (w *World) asServer(m cluster.Member) {
	f := w.Member(m.Name)
	f.Start = cluster.Is(cluster.NextStart{DataDir: m.DataDir, PeerURLs: m.PeerURLs, Server: cluster.ServerStart{Datastore: cluster.DatastoreEtcd,
		Tokens: []cluster.ServerToken{{ID: TokenID, Path: "/k3s/config.yaml", Configured: true}, {ID: TokenID, Path: "/k3s/server/token"}}}})
	if m.Name != "m1" {
		w.Server(m.Name).Joins = "https://10.0.0.1:6443"
	}
	if f.Disk.Value.DB.OK {
		addToken(&f.Hazards)
	}
	addNameSuffixes(f.Disk.Value.DB.Value.Members)
	addNameSuffixes(f.Live.Value.Members.Value)
	w.Kube(m.Name).Manifests.Value, w.Kube(m.Name).Images.Value, w.Node(m.Name).Containers.Value = nil, nil, nil
}

func addToken(h *cluster.Known[cluster.Hazards]) { h.OK, h.Value.TokenIDs = true, []string{TokenID} }

func addNameSuffixes(list []cluster.MemberEntry) {
	for i, e := range list {
		if e.Name != "" && !strings.Contains(e.Name, "-") {
			list[i].Name += "-0a1b2c3d"
		}
	}
}

// Server returns the next start of a member's server, for modification.
func (w *World) Server(n string) *cluster.ServerStart { return &w.Member(n).Start.Value.Server }

// ServerDown stops servers, with their members, API servers and kubelets.
func (w *World) ServerDown(ns ...string) *World {
	for _, n := range ns {
		w.Kube(n).Kubelet = cluster.Is(cluster.ServiceFacts{Unit: "k3s", Active: "activating", Sub: "auto-restart", Process: cluster.Is(false), Answers: cluster.Is(false)})
		w.Kube(n).Running.Value = nil
		if len(w.Node(n).APIServers) > 0 {
			*w.API(n) = cluster.APIServer{URL: w.API(n).URL, Direct: true, Layer: cluster.LayerNone, Why: "connection refused"}
		}
	}
	return w.Dead(ns...)
}

// Obstructed adds a file that is in the way of a server.
func (w *World) Obstructed(n string, kind cluster.ObstacleKind) *World {
	w.Server(n).Obstacles = append(w.Server(n).Obstacles, cluster.Obstacle{Kind: kind, Path: "/k3s/server/" + string(kind)})
	return w
}

// NodeDeleted deletes the Node of a server, whose member has not been removed yet.
func (w *World) NodeDeleted(n string) *World {
	m, _ := w.Facts.Config.Member(n)
	return w.EachObjects(func(o *cluster.APIObjects) {
		o.Nodes.Value = append(o.Nodes.Value, cluster.NodeState{Name: m.Host, Ready: true, Deleting: true})
	})
}

// OnSQLite makes a server lose its data and serve a new cluster from SQLite.
func (w *World) OnSQLite(n string) *World {
	w.Gone(n)
	w.Member(n).Process, w.Member(n).Hazards = cluster.Is(cluster.ProcessFacts{Running: true, PID: 7}), cluster.Known[cluster.Hazards]{}
	w.Server(n).Datastore, w.Server(n).DatastorePath = cluster.DatastoreSQLite, "/k3s/server/db/state.db"
	return w
}

// alone makes a member list only itself. Its cluster ID and member ID stay the same.
func (w *World) alone(n string) *cluster.MemberFacts {
	m, list := w.Member(n), memberEntries(n)
	list[0].Name += "-ffffffff"
	m.Disk.Value.DB.Value.Members, m.Live.Value.Members = list, cluster.Is(list)
	return m
}

// RestartedEmpty makes a server lose its data and serve a new etcd cluster under its old IDs.
func (w *World) RestartedEmpty(n string) *World {
	m := w.alone(n)
	live, db := &m.Live.Value, &m.Disk.Value.DB.Value
	live.Term, live.Index, live.AppliedIndex, live.Revision, live.KubeSystemUID = 2, 20, 20, 15, cluster.Is("new")
	db.Term, db.ConsistentIndex, db.Revision = 2, 20, 15
	m.Disk.Value.Log.Value = cluster.Log{Term: 2, Commit: 20, FirstIndex: 1, LastIndex: 20, LastTerm: 2, Writes: 14, Intact: true, FromBootstrap: true}
	m.Hazards, w.Objects(n).System, w.Objects(n).Pods = cluster.Known[cluster.Hazards]{}, cluster.Is("new"), cluster.Is([]string{})
	return w
}

// CrashedEmpty is like RestartedEmpty, but the server panics before its first write to the db.
func (w *World) CrashedEmpty(n string) *World {
	d := &w.RestartedEmpty(n).ServerDown(n).Member(n).Disk.Value
	d.DB = cluster.Is(cluster.DB{Revision: 1})
	d.Log = cluster.Is(cluster.Log{Term: 1, Commit: 1, FirstIndex: 1, LastIndex: 1, LastTerm: 1, ReachIndex: 1, ReachTerm: 1, Intact: true})
	return w
}

// ClusterReset runs `k3s server --cluster-reset` on a server, and leaves it stopped.
func (w *World) ClusterReset(n string) *World {
	d := &w.alone(n).Disk.Value
	d.Log.Value = cluster.Log{Term: 4, Commit: 106, FirstIndex: 1, LastIndex: 106, LastTerm: 4, Writes: 90, Intact: true, Forced: []uint64{101, 102}}
	d.DB.Value.Term, d.DB.Value.ConsistentIndex, d.DB.Value.Revision = 4, 106, 91
	for _, o := range w.Facts.Config.Members {
		if o.Name != n {
			d.DB.Value.RemovedMembers = append(d.DB.Value.RemovedMembers, cluster.ID(o.Name[1]))
		}
	}
	return w.ServerDown(n).Obstructed(n, cluster.ObstacleReset)
}
