// Package stories provides the failures that the tests of diagnose, plan and report share. Each is a
// set of hand-built facts with the expected diagnosis.
package stories

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// observedAt returns the observation time of every story.
func observedAt() time.Time { return time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC) }

const (
	ownClusterID   = cluster.ID(0xc1)
	otherClusterID = cluster.ID(0xc2)
)

// World holds the facts of a cluster. Its methods modify them to simulate failures.
type World struct{ Facts cluster.Facts }

func memberEntries(names ...string) []cluster.MemberEntry {
	var out []cluster.MemberEntry
	for _, n := range names {
		out = append(out, cluster.MemberEntry{ID: cluster.ID(n[1]), Name: n, PeerURLs: []string{"https://" + n + ":2380"}})
	}
	return out
}

// Serving returns a healthy cluster of three members.
func Serving() *World { return ServingMembers("m1", "m2", "m3") }

// ServingMembers returns a healthy cluster of the named members, which are called m1 to m9.
func ServingMembers(names ...string) *World {
	w := &World{Facts: cluster.Facts{Format: cluster.FactsFormat, AskedLast: true, At: observedAt(), Config: cluster.Config{Cluster: "test"}}}
	for i, n := range names {
		w.Facts.Config.Hosts = append(w.Facts.Config.Hosts, cluster.Host{Name: "h" + n, Via: cluster.ViaLocal})
		w.Facts.Config.Members = append(w.Facts.Config.Members, cluster.Member{Name: n, Host: "h" + n, DataDir: "/d/" + n,
			PeerURLs: []string{"https://" + n + ":2380"}, ClientURLs: []string{"https://" + n + ":2379"}})
		w.Facts.Hosts = append(w.Facts.Hosts, cluster.HostFacts{Name: "h" + n,
			Reached: cluster.Is(cluster.HostInfo{Hostname: n, Clock: observedAt()}),
			Members: []cluster.MemberFacts{{Name: n,
				Process: cluster.Is(cluster.ProcessFacts{Running: true, PID: 100 + i}),
				Disk:    cluster.Is(goodDir(n)),
				Space:   cluster.Is(cluster.Space{Path: "/d", TotalBytes: 1 << 40, FreeBytes: 1 << 39}),
				Live:    cluster.Is(goodLive(n)),
			}}})
		w.Member(n).Disk.Value.DB.Value.Members = memberEntries(names...)
		w.Member(n).Live.Value.Members = cluster.Is(memberEntries(names...))
	}
	return w
}

func goodDir(n string) cluster.DataDir {
	return cluster.DataDir{Path: "/d/" + n, State: cluster.DirData, ClusterID: cluster.Is(ownClusterID), MemberID: cluster.Is(cluster.ID(n[1])),
		Log: cluster.Is(cluster.Log{Term: 3, Commit: 100, FirstIndex: 1, LastIndex: 101, LastTerm: 3, Intact: true,
			Samples: []cluster.RequestSample{{Index: 32, Sum: 1}}}),
		DB: cluster.Is(cluster.DB{ConsistentIndex: 90, Term: 3, Revision: 80, Members: memberEntries("m1", "m2", "m3")}), Modified: observedAt()}
}

func goodLive(n string) cluster.LiveMember {
	return cluster.LiveMember{ClusterID: ownClusterID, MemberID: cluster.ID(n[1]), Leader: cluster.ID('1'), Term: 3, Index: 101, AppliedIndex: 101, Revision: 90,
		Linearizable: cluster.Is(true), Members: cluster.Is(memberEntries("m1", "m2", "m3")), Alarms: cluster.Is([]cluster.Alarm(nil))}
}

// Member returns the facts of a member, for modification.
func (w *World) Member(n string) *cluster.MemberFacts {
	for i := range w.Facts.Hosts {
		for j := range w.Facts.Hosts[i].Members {
			if w.Facts.Hosts[i].Members[j].Name == n {
				return &w.Facts.Hosts[i].Members[j]
			}
		}
	}
	panic(n)
}

// Dead stops members.
func (w *World) Dead(ns ...string) *World {
	for _, n := range ns {
		w.Member(n).Process = cluster.Is(cluster.ProcessFacts{})
		w.Member(n).Live = cluster.WithReason(cluster.ReasonRefused, cluster.Unknown[cluster.LiveMember]("connection refused"))
	}
	return w.failAPIsIfAllDown()
}

// failAPIsIfAllDown makes the API servers fail their etcd checks if no member responds.
func (w *World) failAPIsIfAllDown() *World {
	for _, n := range []string{"m1", "m2", "m3"} {
		if w.Member(n).Live.OK {
			return w
		}
	}
	return w.NoEtcd()
}

// NoEtcd makes every API server fail its etcd checks.
func (w *World) NoEtcd() *World {
	for i := range w.Facts.Hosts {
		for j, a := range w.Facts.Hosts[i].Node.APIServers {
			if a.Ready.Value.OK {
				w.Facts.Hosts[i].Node.APIServers[j].Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"etcd", "etcd-readiness"}, Passed: 38})
			}
		}
	}
	return w
}

// Gone stops members and removes their data dirs.
func (w *World) Gone(ns ...string) *World {
	w.Dead(ns...)
	for _, n := range ns {
		w.Member(n).Disk = cluster.Is(cluster.DataDir{Path: "/d/" + n, State: cluster.DirAbsent})
	}
	return w
}

// Reset removes the members' manifests and certificates, and Salvor's client certificates on their
// hosts, as `kubeadm reset` does.
func (w *World) Reset(ns ...string) *World {
	for _, n := range ns {
		w.Member(n).Start = cluster.Is(cluster.NextStart{Reset: true, MissingFiles: []string{"/etc/kubernetes/manifests/etcd.yaml", "/etc/kubernetes/pki/etcd/server.crt"}})
		for i, h := range w.Facts.Hosts {
			if slices.ContainsFunc(h.Members, func(m cluster.MemberFacts) bool { return m.Name == n }) {
				w.Facts.Hosts[i].ClientProblem = "read certificate authority: open /etc/kubernetes/pki/etcd/ca.crt: no such file or directory"
			}
		}
	}
	return w
}

// NoQuorum leaves members running without a quorum.
func (w *World) NoQuorum(ns ...string) *World {
	for _, n := range ns {
		w.Member(n).Live.Value.Linearizable = cluster.Is(false)
		w.Member(n).Live.Value.Leader = 0
	}
	return w
}

// Reverted reverts the disks of members to an earlier point in the same history.
func (w *World) Reverted(ns ...string) *World {
	for _, n := range ns {
		d := &w.Member(n).Disk.Value
		d.Log.Value.Term, d.Log.Value.Commit, d.Log.Value.LastIndex, d.Log.Value.LastTerm = 2, 40, 41, 2
		d.DB.Value.ConsistentIndex, d.DB.Value.Term, d.DB.Value.Revision = 38, 2, 30
	}
	return w
}

// Damaged adds one kind of damage to a member's files.
func (w *World) Damaged(n string, k cluster.DamageKind) *World {
	d := &w.Member(n).Disk.Value
	d.Damage = append(d.Damage, cluster.Damage{Kind: k, File: "/d/" + n + "/f", Offset: 4096, What: "bad"})
	switch k {
	case cluster.DamageWAL:
		d.Log.Value.Intact = false
	case cluster.DamageDB:
		d.DB = cluster.Unknown[cluster.DB]("bad page")
	}
	return w
}

// Unreached makes the hosts of members unreachable.
func (w *World) Unreached(ns ...string) *World {
	for _, n := range ns {
		for i := range w.Facts.Hosts {
			if w.Facts.Hosts[i].Name == "h"+n {
				w.Facts.Hosts[i].Reached = cluster.Unknown[cluster.HostInfo]("no route to host")
				w.Facts.Hosts[i].Members = nil
			}
		}
	}
	return w
}

// Snapshot adds an intact snapshot that is one hour old.
func (w *World) Snapshot(rev int64) *World {
	db := cluster.DB{Revision: rev, Members: memberEntries("m1", "m2", "m3")}
	if own := goodDir("m1").DB.Value; rev <= own.Revision { // it is from the history of the members
		db.Term, db.ConsistentIndex = own.Term, own.ConsistentIndex-uint64(own.Revision-rev)
	}
	w.Facts.Hosts[0].Snapshots = append(w.Facts.Hosts[0].Snapshots, cluster.SnapshotFacts{Path: "/b/s.db", Modified: observedAt().Add(-time.Hour),
		Trailer: cluster.TrailerGood, DB: cluster.Is(db)})
	return w
}

// Witness adds a witness that has seen a revision.
func (w *World) Witness(rev int64) *World {
	w.Facts.Hosts[0].Witnesses = append(w.Facts.Hosts[0].Witnesses, cluster.WitnessFacts{Path: "/w", Revision: cluster.Is(rev), At: observedAt()})
	return w
}

// Certs sets a server certificate with the given validity on every member.
func (w *World) Certs(notBefore, notAfter time.Time) *World {
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Member(n).Certificates = []cluster.Known[cluster.Certificate]{cluster.Is(cluster.Certificate{Source: "/pki/" + n, Use: "server", NotBefore: notBefore, NotAfter: notAfter})}
	}
	return w
}

// Story is one failure with its expected diagnosis.
type Story struct {
	World    *World
	Scenario diagnose.Scenario
	Level    string
	Source   string
	Code     rules.Code
}

// All builds a fresh copy of every story.
func All() map[string]Story {
	all := map[string]Story{}
	for name, build := range builders() {
		all[name] = build()
	}
	return all
}

// Named builds one of the stories of All.
func Named(name string) Story { return builders()[name]() }

func builders() map[string]func() Story {
	return map[string]func() Story{
		"healthy": func() Story { return Story{Serving(), diagnose.Healthy, "T0 D0", "quorum", ""} },
		"stopped": func() Story {
			return Story{Serving().Dead("m1", "m2", "m3"), diagnose.Stopped, "T3 D0", "disks", rules.MemberStopped}
		},
		"one-stopped": func() Story {
			return Story{Serving().Dead("m2"), diagnose.Stopped, "T1 D0", "quorum", rules.MemberStopped}
		},
		"member-lost": func() Story {
			return Story{Serving().Gone("m3"), diagnose.MemberLost, "T1 D0", "quorum", rules.DataDirLost}
		},
		"majority-lost": func() Story {
			return Story{Serving().Gone("m2", "m3").NoQuorum("m1").Snapshot(50), diagnose.MajorityLost, "T2 D1", "survivor:m1", rules.DataDirLost}
		},
		"power-cut": func() Story {
			return Story{powerCut(), diagnose.DataDamaged, "T3 D1", "survivor:m3", rules.WALDamaged}
		},
		"torn-tail": func() Story {
			return Story{Serving().Dead("m1", "m2", "m3").Damaged("m1", cluster.DamageTornTail), diagnose.Stopped, "T3 D0", "disks", rules.WALTornTail}
		},
		"all-lost": func() Story {
			return Story{Serving().Gone("m1", "m2", "m3").Snapshot(70).Witness(99), diagnose.AllLost, "T3 D2", "snapshot:hm1:/b/s.db", rules.DataDirLost}
		},
		"nothing-left": func() Story {
			return Story{Serving().Gone("m1", "m2", "m3"), diagnose.AllLost, "T3 D3", "", rules.DataDirLost}
		},
		"no-space": func() Story { return Story{noSpace(), diagnose.NoSpace, "T1 D0", "quorum", rules.NoSpaceAlarm} },
		"certs-expired": func() Story {
			return Story{expiredCerts(), diagnose.CertsExpired, "T3 D0", "disks", rules.CertExpired}
		},
		"one-barred": func() Story {
			return Story{oneExpiredCert(), diagnose.CertsExpired, "T1 D0", "quorum", rules.CertExpired}
		},
		"not-configured": func() Story {
			return Story{notConfigured(), diagnose.Unreachable, "T? D?", "survivor:m1", rules.VoterNotConfigured}
		},
		"never-started": func() Story {
			return Story{Serving().Gone("m3").NoQuorum("m1", "m2").AddUnstartedVoter(), diagnose.MajorityLost, "T2 D1", "survivor:m1", rules.DataDirLost}
		},
		"grown-alone": func() Story {
			return Story{grownAlone(), diagnose.MajorityLost, "T2 D1", "survivor:m1", rules.VoterUnstarted}
		},
		"promised": func() Story {
			return Story{Serving().AddUnstartedVoter(), diagnose.Healthy, "T0 D0", "quorum", rules.VoterUnstarted}
		},
		"rewound": func() Story {
			return Story{Serving().Witness(5_000_000), diagnose.Rewound, "T1 D?", "survivor:m3", rules.HistoryRewound}
		},
		"twin": func() Story {
			return Story{sharedClientURL(), diagnose.Degraded, "T1 D0", "quorum", rules.MembersDisagree}
		},
		"survivor-behind": func() Story {
			return Story{Serving().Gone("m2", "m3").NoQuorum("m1").Witness(5_000_000), diagnose.MajorityLost, "T2 D1", "survivor:m1", rules.DataDirLost}
		},
		"removed": func() Story { return Story{removed(), diagnose.MemberLost, "T1 D0", "quorum", rules.MemberRemoved} },
		"no-vote": func() Story {
			return Story{noVote(), diagnose.MajorityLost, "T3 D1", "survivor:m2", rules.DataDirLost}
		},
		"auth": func() Story { return Story{authRequired(), diagnose.Degraded, "T? D0", "disks", ""} },
		"impostor": func() Story {
			return Story{impostor(), diagnose.OtherCluster, "T1 D0", "quorum", rules.SingleMemberBoot}
		},
		"disk-full": func() Story { return Story{fullDisks(), diagnose.Blocked, "T3 D0", "disks", rules.DiskFull} },
		"two-unreached": func() Story {
			return Story{Serving().Unreached("m2", "m3").NoQuorum("m1"), diagnose.Unreachable, "T? D?", "survivor:m1", rules.HostUnreachable}
		},
		"all-unreached": func() Story {
			return Story{Serving().Unreached("m1", "m2", "m3"), diagnose.Unreachable, "T? D?", "", rules.HostUnreachable}
		},
		"diverged": func() Story { return Story{diverged(), diagnose.Degraded, "T1 D?", "quorum", rules.Diverged} },
		"two-given-up": func() Story {
			return Story{Serving().Unreached("m2", "m3").NoQuorum("m1").GivenUp("m2", "m3"), diagnose.MajorityLost, "T2 D1", "survivor:m1", rules.HostGivenUp}
		},
		"given-up-spare": func() Story {
			return Story{Serving().Unreached("m3").GivenUp("m3"), diagnose.Degraded, "T1 D0", "quorum", rules.HostGivenUp}
		},
		"given-up-heard": func() Story {
			return Story{goneHostsRespond(Serving().Unreached("m2", "m3").NoQuorum("m1").GivenUp("m2", "m3")), diagnose.Unreachable, "T? D?", "survivor:m1", rules.HostUnreachable}
		},
		"given-up-alive": func() Story { return Story{Serving().GivenUp("m3"), diagnose.Healthy, "T0 D0", "quorum", ""} },
		"partition": func() Story {
			return Story{Serving().NoQuorum("m1", "m2", "m3"), diagnose.Blocked, "T2 D0", "disks", rules.NoQuorumThoughLive}
		},
	}
}

func impostor() *World {
	w := Serving()
	w.Member("m3").Live = cluster.Is(cluster.LiveMember{ClusterID: otherClusterID, MemberID: 9, Leader: 9, Revision: 2, Linearizable: cluster.Is(true), Members: cluster.Is(memberEntries("m3")), Alarms: cluster.Is([]cluster.Alarm(nil))})
	w.Member("m3").Disk.Value.ClusterID = cluster.Is(otherClusterID)
	return w
}

func noSpace() *World {
	w := Serving()
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Member(n).Live.Value.Alarms = cluster.Is([]cluster.Alarm{{MemberID: 1, Type: "NOSPACE"}})
	}
	return w
}

func expiredCerts() *World {
	w := Serving().Dead("m1", "m2", "m3").Certs(observedAt().Add(-time.Hour), observedAt().Add(-time.Minute))
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Member(n).Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5})
	}
	return w
}

func powerCut() *World {
	w := Serving().Dead("m1", "m2", "m3").Damaged("m1", cluster.DamageWAL).Damaged("m2", cluster.DamageDB)
	w.Member("m1").Disk.Value.DB.Value.Revision = 95 // the largest db, the shortest log
	w.Member("m1").Disk.Value.Log.Value.LastIndex = 50
	w.Member("m3").Disk.Value.Log.Value.LastIndex = 130
	w.Member("m2").Disk.Value.Log.Value.LastIndex = 120
	return w
}

func fullDisks() *World {
	w := Serving().Dead("m1", "m2", "m3")
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Member(n).Space.Value.FreeBytes = 1000
	}
	return w
}

func diverged() *World {
	w := Serving()
	for i, n := range []string{"m1", "m2", "m3"} {
		w.Member(n).Live.Value.HashKV = cluster.Is(cluster.HashKV{Revision: 90, Hash: uint32(i / 2)})
	}
	return w
}

// oneExpiredCert returns a cluster in which one member cannot communicate, because its peer
// certificate has expired.
func oneExpiredCert() *World {
	w := Serving().Dead("m2")
	w.Member("m2").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5})
	w.Member("m2").Certificates = []cluster.Known[cluster.Certificate]{cluster.Is(cluster.Certificate{
		Source: "/pki/m2", Use: "peer", NotBefore: observedAt().Add(-time.Hour), NotAfter: observedAt().Add(-time.Minute)})}
	return w
}

// notConfigured returns one stopped member of three. The other two are not in salvor.yaml.
func notConfigured() *World {
	w := Serving().Dead("m1")
	w.Facts.Config.Members, w.Facts.Config.Hosts, w.Facts.Hosts = w.Facts.Config.Members[:1], w.Facts.Config.Hosts[:1], w.Facts.Hosts[:1]
	return w
}

// AddUnstartedVoter adds a voting member that has never started.
func (w *World) AddUnstartedVoter() *World {
	for _, h := range w.Facts.Hosts {
		for _, m := range h.Members {
			f := w.Member(m.Name)
			list := append(slices.Clone(f.Disk.Value.DB.Value.Members), cluster.MemberEntry{ID: 9, PeerURLs: []string{"https://m4:2380"}})
			if f.Disk.Value.DB.OK {
				f.Disk.Value.DB.Value.Members = list
			}
			if f.Live.OK {
				f.Live.Value.Members = cluster.Is(list)
			}
		}
	}
	return w
}

// grownAlone returns a single-member cluster that lost its quorum when a second member was added and
// never started.
func grownAlone() *World {
	w := Serving().NoQuorum("m1")
	w.Facts.Config.Members, w.Facts.Config.Hosts, w.Facts.Hosts = w.Facts.Config.Members[:1], w.Facts.Config.Hosts[:1], w.Facts.Hosts[:1]
	w.Member("m1").Disk.Value.DB.Value.Members = memberEntries("m1")
	return w.AddUnstartedVoter()
}

// sharedClientURL returns a cluster in which m2's client URL leads to m1.
func sharedClientURL() *World {
	w := Serving()
	w.Member("m2").Live = w.Member("m1").Live
	return w
}

// removed returns a cluster with a stopped member that was removed from the member list.
func removed() *World {
	w := Serving().Dead("m3")
	for _, n := range []string{"m1", "m2"} {
		w.Member(n).Live.Value.Members = cluster.Is(memberEntries("m1", "m2"))
	}
	return w
}

// noVote returns two voters and a learner, with one voter's disk lost. The learner's intact disk does
// not count toward a quorum.
func noVote() *World {
	w := Serving().Gone("m1").Dead("m2", "m3")
	list := memberEntries("m1", "m2", "m3")
	list[2].Learner = true
	for _, n := range []string{"m2", "m3"} {
		w.Member(n).Disk.Value.DB.Value.Members = list
	}
	return w
}

// authRequired returns a cluster in which authentication prevents a linearizable read.
func authRequired() *World {
	w := Serving()
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Member(n).Live.Value.Linearizable = cluster.Unknown[bool]("permission denied")
	}
	return w
}
