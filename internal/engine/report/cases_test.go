package report

import (
	"encoding/json"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// caseTime returns a time relative to the start of all test cases.
func caseTime(d time.Duration) time.Time {
	return time.Date(2026, 11, 21, 3, 15, 2, 0, time.UTC).Add(d)
}

const prodID = cluster.ID(0x9f2c41d07be35a18)

func prodConfig() cluster.Config {
	c := cluster.Config{Cluster: "prod", Objectives: cluster.Objectives{RTO: cluster.Duration(15 * time.Minute), RPO: cluster.Duration(5 * time.Minute)}}
	for _, n := range []string{"cp-1", "cp-2", "cp-3"} {
		c.Hosts = append(c.Hosts, cluster.Host{Name: n, Via: cluster.ViaLocal})
		c.Members = append(c.Members, cluster.Member{Name: n, Host: n, DataDir: "/var/lib/etcd",
			PeerURLs: []string{"https://" + n + ":2380"}, ClientURLs: []string{"https://" + n + ":2379"}})
	}
	return c
}

// prodFacts returns facts in which only cp-1 is running, and the other data dirs are missing.
func prodFacts() cluster.Facts {
	f := cluster.Facts{At: caseTime(0), Config: prodConfig()}
	for _, n := range []string{"cp-1", "cp-2", "cp-3"} {
		m := cluster.MemberFacts{Name: n, Process: cluster.Is(cluster.ProcessFacts{}),
			Disk: cluster.Is(cluster.DataDir{Path: "/var/lib/etcd", State: cluster.DirAbsent}),
			Live: cluster.Unknown[cluster.LiveMember]("connection refused")}
		if n == "cp-1" {
			m.Disk = cluster.Is(cluster.DataDir{Path: "/var/lib/etcd", State: cluster.DirData, ClusterID: cluster.Is(prodID)})
			m.Live = cluster.Is(cluster.LiveMember{ClusterID: prodID, MemberID: 0xa1, Term: 7, Index: 24518, Revision: 20431})
		}
		f.Hosts = append(f.Hosts, cluster.HostFacts{Name: n, Reached: cluster.Is(cluster.HostInfo{Hostname: n}), Members: []cluster.MemberFacts{m}})
	}
	return f
}

func finding(code rules.Code, s rules.Severity, subject string, evidence string, causes []rules.Code, args ...any) rules.Finding {
	return rules.Finding{Code: code, Severity: s, Subject: subject, Evidence: []string{evidence}, CausedBy: causes,
		Text: i18n.Stored("finding."+string(code), append([]any{subject}, args...)...)}
}

func advice(action, key string, args ...any) diagnose.Advice {
	return diagnose.Advice{Action: action, Text: i18n.Stored(key, args...)}
}

func noLoss() selection.Loss {
	return selection.Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: true}
}

func majorityDiagnosis() diagnose.Diagnosis {
	doubt := i18n.Stored("candidate.unproven", 1, 3)
	unproven := noLoss()
	unproven.Proven, unproven.Doubt = false, &doubt
	lost := []rules.Code{rules.DataDirLost}
	return diagnose.Diagnosis{At: caseTime(0), Level: diagnose.Level{Availability: diagnose.T2, Data: diagnose.D1}, Scenario: diagnose.MajorityLost,
		Summary: i18n.Stored("scenario.majority-lost", "cp-2, cp-3"), ClusterID: cluster.Is(prodID),
		HighestRevision: cluster.Is(int64(20431)), Next: "salvor recover",
		Members: []diagnose.MemberState{{Name: "cp-1", Host: "cp-1", State: cluster.StateNoQuorum},
			{Name: "cp-2", Host: "cp-2", State: cluster.StateLost}, {Name: "cp-3", Host: "cp-3", State: cluster.StateLost}},
		Findings: []rules.Finding{
			finding(rules.DataDirLost, rules.Critical, "cp-2", "/var/lib/etcd is absent", nil, "/var/lib/etcd", "absent"),
			finding(rules.DataDirLost, rules.Critical, "cp-3", "/var/lib/etcd is absent", nil, "/var/lib/etcd", "absent"),
			finding(rules.QuorumLost, rules.Critical, "etcd", "1 of 3 members answer, 2 are needed, no linearizable read succeeded", lost, 1, 3, 2),
		},
		Candidates: []selection.Candidate{
			{ID: "survivor:cp-1", Kind: selection.FromSurvivor, Host: "cp-1", Member: "cp-1", Path: "/var/lib/etcd", Revision: cluster.Is(int64(20431)),
				LastTerm: 7, LastIndex: 24518, At: caseTime(-3 * time.Second), Integrity: selection.Intact, Loss: unproven, Chosen: true,
				Why: i18n.Stored("candidate.chosen.survivor"), Log: "cp-1", DB: "cp-1"},
			{ID: "snapshot:cp-1:/var/backups/etcd-0300.db", Kind: selection.FromSnapshot, Host: "cp-1", Path: "/var/backups/etcd-0300.db",
				Revision: cluster.Is(int64(19000)), At: caseTime(-15 * time.Minute), Integrity: selection.Intact,
				Why:  i18n.Stored("candidate.loses-more", "survivor:cp-1"),
				Loss: selection.Loss{Revisions: cluster.Is(int64(1431)), Objects: cluster.Is(int64(312)), Since: caseTime(-15 * time.Minute)}},
			{ID: "snapshot:cp-1:/var/backups/etcd-0200.db", Kind: selection.FromSnapshot, Host: "cp-1", Path: "/var/backups/etcd-0200.db",
				Revision: cluster.Is(int64(17200)), At: caseTime(-75 * time.Minute), Integrity: selection.Unusable, Why: i18n.Stored("candidate.digest-wrong")},
		},
		Allowed: []diagnose.Advice{advice(diagnose.ActRebuild, "allow.rebuild-from-survivor", "cp-1", 7, 24518)},
		Forbidden: []diagnose.Advice{advice(diagnose.ActRestore, "forbid.restore-snapshot.survivor"),
			advice(diagnose.ActForceNew, "forbid.force-new-cluster.tail"), advice(diagnose.ActWipe, "forbid.wipe-data-dir.evidence")},
	}
}

// rebuildPlan returns a simplified rebuild of three members, with one directory each.
func rebuildPlan(d diagnose.Diagnosis, name string) plan.Plan {
	c, _ := d.Chosen()
	image := "/var/lib/salvor/cases/" + name + "/image.db"
	p := plan.Plan{ID: "5be1c09a77d2e314", Basis: d.Fingerprint(), Case: name, Scenario: d.Scenario, Source: c, Loss: c.Loss, Config: prodConfig(),
		Expect: plan.Expect{Members: []string{"cp-1", "cp-2", "cp-3"}}, Warnings: []i18n.Text{i18n.Stored("warning.watchers-relist")}}
	if c.Loss.Doubt != nil {
		p.Warnings = append(p.Warnings, *c.Loss.Doubt)
	}
	add := func(host string, a action.Action, subject string, needs ...plan.StepID) plan.StepID {
		id := plan.StepID(string(a.Kind()) + "@" + subject)
		p.Steps = append(p.Steps, plan.Step{ID: id, Host: host, Action: a, Needs: needs})
		return id
	}
	var stops, builds, placed, started []plan.StepID
	hosts := []string{"cp-1", "cp-2", "cp-3"}
	for _, h := range hosts {
		stops = append(stops, add(h, action.StopMember{Member: h}, h))
	}
	var made plan.StepID
	if c.Kind == selection.FromSnapshot {
		made = add("cp-1", action.CheckImage{Path: c.Path}, "cp-1", stops...)
	} else {
		made = add("cp-1", action.Salvage{DB: "/var/lib/etcd/member/snap/db", WALDir: "/var/lib/etcd/member/wal", Out: image}, "cp-1", stops...)
	}
	for _, h := range hosts {
		from := made
		if h != "cp-1" {
			from = add(h, action.CopyFiles{FromHost: "cp-1", From: image, To: image}, h+"-image", made)
		}
		builds = append(builds, add(h, action.BuildMember{Member: h, Image: image, Dir: "/var/lib/etcd.salvor-" + name + ".new"}, h, from))
	}
	for _, h := range hosts {
		aside := add(h, action.SetAside{From: "/var/lib/etcd", To: "/var/lib/etcd.salvor-" + name}, h, builds...)
		placed = append(placed, add(h, action.PutInPlace{From: "/var/lib/etcd.salvor-" + name + ".new", To: "/var/lib/etcd"}, h, aside))
	}
	for _, h := range hosts {
		started = append(started, add(h, action.StartMember{Member: h}, h, placed...))
	}
	await := add("cp-1", action.AwaitQuorum{Member: "cp-1", Voters: 3}, "cp-1", started...)
	add("cp-1", action.Canary{Through: "cp-1", Members: hosts, Case: name}, "cp-1", await)
	return p
}

// journal writes a run as a coordinator would, a step every 400 ms.
type journal struct {
	entries []casefile.Entry
	plan    plan.Plan
	at      time.Time
}

func (j *journal) add(e casefile.Entry) {
	e.Seq, e.Plan, e.At = int64(len(j.entries)+1), j.plan.ID, j.at
	j.entries = append(j.entries, e)
}

func (j *journal) accept(note string) {
	j.add(casefile.Entry{Event: casefile.EventAccepted, By: "maria@bastion", Note: note})
}

func (j *journal) begin(by string) { j.add(casefile.Entry{Event: casefile.EventBegan, By: by}) }

func (j *journal) start(s plan.Step) {
	j.add(casefile.Entry{Event: casefile.EventStarted, Step: s.ID, Host: s.Host})
}

// steps records the steps from index from up to, but not including, to.
func (j *journal) steps(from, to int) {
	for _, s := range j.plan.Steps[from:to] {
		j.start(s)
		j.at = j.at.Add(400 * time.Millisecond)
		j.add(casefile.Entry{Event: casefile.EventDone, Step: s.ID, Host: s.Host, Result: json.RawMessage(`{}`)})
	}
}

func (j *journal) end(err string) { j.add(casefile.Entry{Event: casefile.EventEnded, Error: err}) }

func passedVerdict(at time.Time) *casefile.Verdict {
	check := func(name, key string, args ...any) casefile.Check {
		return casefile.Check{Name: name, Result: hasPassed, Text: i18n.Stored(key, args...)}
	}
	return &casefile.Verdict{At: at, Passed: true, Checks: []casefile.Check{
		check("one-leader", "verify.one-leader", "cp-2"),
		check("members", "verify.members", "cp-1, cp-2, cp-3"),
		check("cluster-id", "verify.cluster-id", "77aa10c2"),
		check("alarms", "verify.alarms-none"),
		check("revision", "verify.revision", 1000020433, 20431),
		check("hash-equal", "verify.hash-equal", 1000020433, 3187562210, 3),
		check("content", "verify.content-equal", 5021, 1000020431, "b1946ac92492d234"),
		check("canary", "verify.canary", 1000020432),
		check("old-watch", "verify.old-watch", 20431),
	}}
}

func majorityPassed() casefile.Case {
	f, d := prodFacts(), majorityDiagnosis()
	p := rebuildPlan(d, "20261121-031502-prod-k3f9")
	j := journal{plan: p, at: caseTime(40 * time.Second)}
	j.accept("accepted at the terminal: loss 0")
	j.begin("maria@bastion")
	j.steps(0, len(p.Steps))
	j.end("")
	return casefile.Case{Name: p.Case, Facts: &f, Diagnosis: &d, Plan: &p, Journal: j.entries, Verdict: passedVerdict(j.at.Add(3 * time.Second))}
}

func allLost() casefile.Case {
	f, d := prodFacts(), majorityDiagnosis()
	f.Hosts[0].Members[0] = cluster.MemberFacts{Name: "cp-1", Disk: cluster.Is(cluster.DataDir{Path: "/var/lib/etcd", State: cluster.DirEmpty})}
	doubt := i18n.Stored("candidate.witnessed", 20431, "2026-11-21T03:14:40Z")
	d.Level, d.Scenario = diagnose.Level{Availability: diagnose.T3, Data: diagnose.D2}, diagnose.AllLost
	d.Summary, d.Next = i18n.Stored("scenario.all-lost", 3), "salvor case plan"
	d.ClusterID = cluster.Unknown[cluster.ID]("no member shows an identity")
	d.Members[0].State = cluster.StateLost
	d.Findings = append([]rules.Finding{finding(rules.DataDirLost, rules.Critical, "cp-1", "/var/lib/etcd is empty", nil, "/var/lib/etcd", "empty")}, d.Findings...)
	d.Candidates = d.Candidates[1:]
	d.Candidates[0].Chosen, d.Candidates[0].Why, d.Candidates[0].Loss.Doubt = true, i18n.Stored("candidate.chosen.snapshot"), &doubt
	d.Allowed = []diagnose.Advice{advice(diagnose.ActRestore, "allow.restore-snapshot", "/var/backups/etcd-0300.db")}
	d.Forbidden = nil
	p := rebuildPlan(d, "20261121-031502-prod-w7qd")
	j := journal{plan: p, at: caseTime(4 * time.Minute)}
	j.accept("accepted at the terminal: loss 1431")
	j.begin("maria@bastion")
	j.steps(0, len(p.Steps))
	j.end("")
	return casefile.Case{Name: p.Case, Facts: &f, Diagnosis: &d, Plan: &p, Journal: j.entries, Verdict: passedVerdict(j.at.Add(2 * time.Second))}
}

func certsExpired() casefile.Case {
	f := prodFacts()
	d := diagnose.Diagnosis{At: caseTime(0), Level: diagnose.Level{Availability: diagnose.T3, Data: diagnose.D0}, Scenario: diagnose.CertsExpired,
		Summary: i18n.Stored("scenario.certs-expired"), ClusterID: cluster.Is(prodID),
		HighestRevision: cluster.Is(int64(20431)), Next: "salvor diagnose -o json",
		Allowed: []diagnose.Advice{advice(diagnose.ActRenewCerts, "allow.renew-certificates")},
		Forbidden: []diagnose.Advice{advice(diagnose.ActRestore, "forbid.restore-snapshot.certs"),
			advice(diagnose.ActForceNew, "forbid.force-new-cluster.tail"), advice(diagnose.ActWipe, "forbid.wipe-data-dir.evidence")},
		Unknown: []i18n.Text{i18n.Stored("unknown.process-rights", "cp-3", "permission denied")}}
	const from, to, now = "2025-11-21T03:00:00Z", "2026-11-21T03:00:00Z", "2026-11-21T03:15:02Z"
	for i, n := range []string{"cp-1", "cp-2", "cp-3"} {
		f.Hosts[i].Members[0] = cluster.MemberFacts{Name: n, Disk: cluster.Is(cluster.DataDir{Path: "/var/lib/etcd", State: cluster.DirData, ClusterID: cluster.Is(prodID),
			Log: cluster.Is(cluster.Log{LastTerm: 7, LastIndex: 24518, RevisionsBeyondDB: 31}), DB: cluster.Is(cluster.DB{Revision: 20400, Term: 7, ConsistentIndex: 24480})})}
		d.Members = append(d.Members, diagnose.MemberState{Name: n, Host: n, State: cluster.StateStuck})
		d.Findings = append(d.Findings, finding(rules.CertExpired, rules.Critical, n,
			"/etc/kubernetes/pki/etcd/server.crt (server, CN=etcd-"+n+"): valid "+from+" to "+to+", clock "+now, nil,
			"/etc/kubernetes/pki/etcd/server.crt", from, to, now))
	}
	d.Findings = append(d.Findings, finding(rules.QuorumLost, rules.Critical, "etcd", "0 of 3 members answer", []rules.Code{rules.CertExpired}, 0, 3, 2))
	d.Candidates = []selection.Candidate{{ID: "disks", Kind: selection.FromDisks, Member: "cp-1", Host: "cp-1", Revision: cluster.Is(int64(20431)), LastTerm: 7, LastIndex: 24518,
		At: caseTime(-10 * time.Minute), Integrity: selection.Intact, Loss: noLoss(), Chosen: true, Why: i18n.Stored("candidate.chosen.disks")}}
	return casefile.Case{Name: "20261121-031502-prod-c2aa", Facts: &f, Diagnosis: &d}
}

// resumed fails once, is killed once, and finds a step done in its third run.
func resumed() casefile.Case {
	c := majorityPassed()
	p := *c.Plan
	j := journal{plan: p, at: caseTime(40 * time.Second)}
	j.accept("accepted by flag: loss 0")
	j.begin("maria@bastion")
	j.steps(0, 4)
	j.start(p.Steps[4])
	j.start(p.Steps[5])
	j.at = j.at.Add(2 * time.Second)
	j.add(casefile.Entry{Event: casefile.EventFailed, Step: p.Steps[5].ID, Host: "cp-2", Error: "copy image.db: write /var/lib/salvor/…/image.db.part: no space left on device"})
	j.add(casefile.Entry{Event: casefile.EventDone, Step: p.Steps[4].ID, Host: "cp-1"})
	j.end("stopped at step " + string(p.Steps[5].ID) + " on cp-2: no space left on device")
	j.at = j.at.Add(7 * time.Minute)
	j.begin("li@bastion")
	j.steps(5, 8)
	j.start(p.Steps[8])
	j.at = j.at.Add(90 * time.Second)
	j.begin("li@laptop")
	j.add(casefile.Entry{Event: casefile.EventDone, Step: p.Steps[8].ID, Host: p.Steps[8].Host, Found: true})
	j.steps(9, len(p.Steps))
	j.end("")
	c.Name, c.Journal = "20261121-031502-prod-r8zz", j.entries
	c.Verdict = passedVerdict(j.at.Add(10 * time.Minute))
	return c
}

// failedCase stops at a step and is not resumed.
func failedCase() casefile.Case {
	c := resumed()
	for i, e := range c.Journal {
		if e.Event == casefile.EventEnded {
			c.Journal = c.Journal[:i+1]
			break
		}
	}
	c.Name, c.Verdict = "20261121-031502-prod-f1f1", nil
	return c
}

func goldenCases() map[string]casefile.Case {
	return map[string]casefile.Case{"majority-lost": majorityPassed(), "all-lost": allLost(), "certs-expired": certsExpired(),
		"resumed": resumed(), "failed": failedCase()}
}
