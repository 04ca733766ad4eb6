package report

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// rebuilt is the revision of the data dirs that the test cases build.
const rebuilt = 1_000_020_431

// moved returns a case that happened later by some time.
func moved(c casefile.Case, by time.Duration) casefile.Case {
	c.Name = casefile.NewName(caseTime(by), "prod", "aaaa")
	c.Facts.At, c.Diagnosis.At = caseTime(by), caseTime(by)
	for i := range c.Journal {
		c.Journal[i].At = c.Journal[i].At.Add(by)
	}
	if c.Verdict != nil {
		c.Verdict.At = c.Verdict.At.Add(by)
	}
	return c
}

func canceled(c casefile.Case) casefile.Case {
	c.Journal, c.Verdict = nil, nil
	return c
}

// killedAt returns a case that was killed when the first step of a kind began.
func killedAt(c casefile.Case, kind action.Kind) casefile.Case {
	c.Journal, c.Verdict = c.Journal[:slices.IndexFunc(c.Journal, func(e casefile.Entry) bool { return e.Step.Kind() == kind })], nil
	for i, e := range c.Journal {
		if e.Event == casefile.EventDone && e.Step.Kind() == action.KindBuildMember {
			c.Journal[i].Result = fmt.Appendf(nil, `{"revision": %d}`, rebuilt)
		}
	}
	return c
}

// startOfStopped returns a case that starts intact members, whose data has a revision.
func startOfStopped(at time.Duration, revision int64) casefile.Case {
	c := moved(majorityPassed(), at)
	d := c.Diagnosis
	d.Level, d.Scenario, d.HighestRevision = diagnose.Level{Availability: diagnose.T3, Data: diagnose.D0}, diagnose.Stopped, cluster.Is(revision)
	d.Findings = []rules.Finding{{Code: rules.MemberStopped, Severity: rules.Critical, Subject: "cp-1"}}
	d.Candidates = []selection.Candidate{{ID: "disks", Kind: selection.FromDisks, Revision: cluster.Is(revision), At: caseTime(at - time.Second),
		Integrity: selection.Intact, Loss: noLoss(), Chosen: true}}
	p := *c.Plan
	p.Case, p.Scenario, p.Source, p.Loss, p.Steps = c.Name, d.Scenario, d.Candidates[0], noLoss(), p.Steps[15:]
	return completed(c, p, caseTime(at+10*time.Second))
}

// reportOf stores cases side by side, and returns the report on one of them.
func reportOf(t *testing.T, own casefile.Case, others ...casefile.Case) Document {
	t.Helper()
	parent := t.TempDir()
	for _, c := range others {
		storeCase(t, parent, c)
	}
	d, err := Load(storeCase(t, parent, own), Options{})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// wantOnFirstPage checks that the main sections have each phrase, or lack it if it starts with "!".
func wantOnFirstPage(t *testing.T, d Document, phrases ...string) {
	t.Helper()
	text, _, _ := strings.Cut(string(render(t, d.Markdown)), "## Details")
	var wrong error
	for _, p := range phrases {
		if phrase, absent := strings.CutPrefix(p, "!"); strings.Contains(text, phrase) == absent {
			wrong = errors.Join(wrong, fmt.Errorf("want %q", p))
		}
	}
	if wrong != nil {
		t.Errorf("%v\nin %s", wrong, text)
	}
}

func TestEveryCaseTellsTheWholeIncident(t *testing.T) {
	all := []casefile.Case{canceled(moved(allLost(), -time.Minute)), killedAt(allLost(), action.KindStartMember), startOfStopped(10*time.Minute, rebuilt)}
	for i, c := range all {
		d := reportOf(t, c, slices.Delete(slices.Clone(all), i, i+1)...)
		wantOnFirstPage(t, d, "Acknowledged writes were lost", "Root cause: Data dir is gone", "1431 revisions", "etcd-0300.db", "at least 11 min 11 s",
			all[0].Name, all[1].Name, all[2].Name, "!Nothing is lost", "!Member is stopped", "!salvor case resume", "!salvor case apply", "!why the members stopped")
		if want := []string{all[2].Name, all[2].Name, ""}[i]; d.SupersededBy != want || d.Outcome != OutcomeOf(c) || d.Loss.Revisions.Value != 1431 {
			t.Errorf("case %d: got outcome %s, superseded by %q and loss %v; want its own outcome, %q and 1431", i, d.Outcome, d.SupersededBy, d.Loss.Revisions, want)
		}
		if !strings.HasSuffix(d.Conclusion, "Acknowledged writes were lost.") || len(d.Affected) != 2 {
			t.Errorf("case %d: got the conclusion %q, which affects %v", i, d.Conclusion, d.Affected)
		}
	}
}

func TestLaterPlanThatWasNotRunKeepsTheLoss(t *testing.T) {
	first, second := killedAt(allLost(), action.KindStartMember), canceled(startOfStopped(10*time.Minute, rebuilt))
	wantOnFirstPage(t, reportOf(t, second, first), "1431 revisions", "salvor case apply", "!Nothing is lost", "!caused no data loss", "!Nothing was changed")
	wantOnFirstPage(t, reportOf(t, first, second), "salvor case resume", "!uperseded")
}

func TestLossThatThePlanCarriesIsTold(t *testing.T) {
	first := killedAt(allLost(), action.KindStartMember)
	carrying := func(revision int64) casefile.Case {
		c := startOfStopped(10*time.Minute, revision)
		c.Plan.Earlier = []plan.Attempt{{Case: first.Name, Source: first.Plan.Source.ID, Loss: first.Plan.Loss, Replaced: true, BuiltRevision: rebuilt}}
		return c
	}
	for _, d := range []Document{reportOf(t, carrying(rebuilt), first), reportOf(t, carrying(rebuilt))} {
		wantOnFirstPage(t, d, "| Data lost | 1431 revisions |", first.Name, "!Nothing is lost", "!In addition")
	}
	wantOnFirstPage(t, reportOf(t, carrying(rebuilt+20), first), "at least 11 s", "lost data in an earlier incident", "1431 revisions", "!Nothing is lost")
}

func TestSeparateOutagesAreSeparateIncidents(t *testing.T) {
	healthy := moved(allLost(), 5*time.Minute)
	healthy.Plan, healthy.Journal, healthy.Verdict = nil, nil, nil
	healthy.Diagnosis.Scenario, healthy.Diagnosis.Level.Availability = diagnose.Healthy, diagnose.T0
	clone := killedAt(allLost(), action.KindStartMember)
	clone.Plan.Config.Members = []cluster.Member{{Name: "other", PeerURLs: []string{"https://other:2380"}}}
	for name, c := range map[string]struct {
		earlier  []casefile.Case
		after    time.Duration
		revision int64
	}{
		"recovered":                 {[]casefile.Case{allLost()}, time.Hour, rebuilt},
		"killed after a quorum":     {[]casefile.Case{killedAt(allLost(), action.KindCanary)}, time.Hour, rebuilt},
		"killed, then written to":   {[]casefile.Case{killedAt(allLost(), action.KindStartMember)}, time.Hour, rebuilt + 20},
		"canceled, then written to": {[]casefile.Case{canceled(allLost())}, time.Hour, 30000},
		"canceled, then healthy":    {[]casefile.Case{canceled(allLost()), healthy}, time.Hour, 20431},
		"canceled long ago":         {[]casefile.Case{canceled(allLost())}, 2 * maxPause, 20000},
		"another cluster":           {[]casefile.Case{clone}, time.Hour, rebuilt},
	} {
		t.Run(name, func(t *testing.T) {
			second := startOfStopped(c.after, c.revision)
			wantOnFirstPage(t, reportOf(t, second, c.earlier...), "at least 11 s", "Nothing is lost", "!"+c.earlier[0].Name)
			first := reportOf(t, c.earlier[0], append(c.earlier[1:], second)...)
			if len(first.Incident.Cases) != 1 {
				t.Errorf("the first incident has the cases %v", first.Incident.Cases)
			}
			if name != "another cluster" {
				wantOnFirstPage(t, first, "!salvor case resume", "!salvor case apply")
			}
		})
	}
}

func TestOutageOverAWeekendIsOneIncident(t *testing.T) {
	wantOnFirstPage(t, reportOf(t, moved(allLost(), 3*maxPause), canceled(allLost())), "at least 3 d")
}

func TestAttemptsThatStartOverDoNotAddUp(t *testing.T) {
	unknown := cluster.Unknown[int64]("nothing to compare with")
	for name, c := range map[string]struct {
		source     int64
		loss, want cluster.Known[int64]
	}{
		"the same snapshot":             {19000, cluster.Is[int64](1431), cluster.Is[int64](1431)},
		"a newer snapshot":              {20000, cluster.Is[int64](0), cluster.Is[int64](431)},
		"a backup of the restored data": {rebuilt, cluster.Is[int64](2), cluster.Is[int64](1433)},
		"an unknown loss":               {19000, unknown, unknown},
	} {
		second := moved(allLost(), 10*time.Minute)
		second.Plan.Source.Revision, second.Plan.Loss.Revisions = cluster.Is(c.source), c.loss
		if got := Report(second, Options{}, killedAt(allLost(), action.KindStartMember)).Loss.Revisions; got.OK != c.want.OK || got.Value != c.want.Value {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestRollbackReopensTheIncident(t *testing.T) {
	first := allLost()
	rollback := followUpOf(first, action.StopMember{Member: "cp-1"})
	rollback.Plan.Loss.Revisions = cluster.Unknown[int64]("later writes are moved aside")
	d := reportOf(t, moved(majorityPassed(), time.Hour+time.Minute), first, rollback)
	wantOnFirstPage(t, d, "at least 5 min 54 s", "worked before a rollback", "amount of data lost is unknown", "!1431")
}

// fromShippedLog returns a recovery that spent 30 s on a backup, and whose log ends 40 s before it began.
func fromShippedLog() casefile.Case {
	c, end := allLost(), caseTime(-40*time.Second)
	c.Diagnosis.At = caseTime(30 * time.Second)
	c.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "newest@end", Created: end, Revision: 19000, LastIndex: 7}})
	c.Facts.Hosts[0].Members[0].Disk = cluster.Is(cluster.DataDir{State: cluster.DirData, Modified: caseTime(-2 * time.Second), DB: cluster.Is(cluster.DB{Revision: 1})})
	c.Diagnosis.Members[0].State = cluster.StateHeld
	c.Plan.Source.Origin, c.Plan.Loss = "vault:newest@end", selection.Loss{Revisions: cluster.Unknown[int64]("no witness"), Since: end}
	c.Plan.Config.Vault, c.Plan.Config.Objectives.RPO = &cluster.Vault{}, cluster.Duration(10*time.Second)
	return c
}

func TestOutageStartsAtTheFirstEvidence(t *testing.T) {
	wantOnFirstPage(t, Report(fromShippedLog(), Options{}), "about 4 min 47 s, from 2026-11-21 03:14:22 UTC", "End of the shipped log", "certainly down from 2026-11-21 03:15:03",
		"reaches the end of the shipped log", "RPO achieved: about 1.0 s", "met by this estimate", "!remaining data dir", "!vault:newest", "!salvor protect` sets")

	empty := fromShippedLog()
	empty.Facts.Backups.Value = nil
	wantOnFirstPage(t, Report(empty, Options{}), "start unknown", "!remaining data dir")

	stale := fromShippedLog()
	stale.Facts.Backups.Value = append(stale.Facts.Backups.Value, cluster.BackupFacts{ID: "later", Created: caseTime(-20 * time.Second)})
	wantOnFirstPage(t, Report(stale, Options{}), "start unknown")

	restarted := majorityPassed()
	m := &restarted.Facts.Hosts[0].Members[0]
	m.Disk.Value.Modified, m.Hazards.Value.Renewed = caseTime(-time.Second), caseTime(-time.Hour)
	wantOnFirstPage(t, Report(restarted, Options{}), "about 1 h", "Last write to a remaining data dir (cp-1)")
}

func TestRenewalThatEndsAnOutageIsAnIncident(t *testing.T) {
	p := plan.Plan{Task: plan.TaskCertificates, Case: casefile.NewName(caseTime(time.Minute), "prod", "aaaa"), Config: prodConfig(), Loss: noLoss(),
		Steps: plan.OneAfterAnother("cp-1", action.RenewCertificates{}, action.AwaitQuorum{})}
	at := caseTime(time.Minute)
	for _, d := range []Document{reportOf(t, completed(certsExpired(), p, at)), reportOf(t, completed(casefile.Case{}, p, at), certsExpired())} {
		wantOnFirstPage(t, d, "Incident report", "about 16 min 3 s", "Root cause: ", "No data was lost", "| ✓ | Data lost | none |")
	}
}

func TestRepairStartsAtTheChangeThatBrokeTheNode(t *testing.T) {
	c := apiRepair()
	c.Diagnosis.Outages = []diagnose.Outage{{Host: c.Facts.Hosts[0].Name, Changes: []cluster.SetupChange{{Name: "/kube-apiserver.yaml", At: c.Facts.At.Add(-time.Hour)}}}}
	wantOnFirstPage(t, Report(c, Options{}), "about 1 h", "`/kube-apiserver.yaml` changed on")
	c.Facts.Hosts[0].Node.Clock.Value.Booted = c.Facts.At.Add(-time.Minute)
	wantOnFirstPage(t, Report(c, Options{}), "at least 1 min")
}

func TestReportKnowsOfTheLift(t *testing.T) {
	c := quarantinedCase("a", "b")
	lift := func(at time.Duration, name string) casefile.Case {
		steps := plan.OneAfterAnother("cp-1", action.EditObjects{Edits: []edit.Edit{{Op: edit.Change, Object: edit.Ref{Resource: "jobs", Name: name}}}})
		return completed(casefile.Case{}, plan.Plan{Task: plan.TaskLift, Case: casefile.NewName(caseTime(at), "prod", name), Config: prodConfig(), Steps: steps}, caseTime(at))
	}
	first, second := lift(time.Hour, "a"), lift(2*time.Hour, "b")
	wantOnFirstPage(t, reportOf(t, c, lift(-time.Hour, "a")), "QUARANTINE")
	wantOnFirstPage(t, reportOf(t, c, first), "maybe not all of it", "!QUARANTINE")
	wantOnFirstPage(t, reportOf(t, c, first, second), "The quarantine was lifted", "!QUARANTINE", "!quarantine show")
	if got := reportOf(t, second, c, first).Affected; !slices.Equal(got, []string{c.Name}) {
		t.Errorf("a lift affects the reports of %v, want that of %s", got, c.Name)
	}
}

// quarantinedCase returns a recovery that suspends the named jobs, and edits another object.
func quarantinedCase(jobs ...string) casefile.Case {
	c := allLost()
	i := slices.IndexFunc(c.Plan.Steps, func(s plan.Step) bool { return s.Action.Kind() == action.KindBuildMember })
	build := action.BuildMember{Edits: []edit.Edit{{Op: edit.Park, Object: edit.Ref{Resource: "leases", Name: "old"}}}}
	for _, name := range jobs {
		build.Edits = append(build.Edits, edit.Edit{Op: edit.Change, Object: edit.Ref{Resource: "jobs", Name: name},
			Fields: []edit.Field{edit.Set(nil, "jobs", "metadata", "labels", inventory.QuarantineLabel)}})
	}
	c.Plan.Steps[i].Action, c.Plan.Expect.BuiltBy = build, c.Plan.Steps[i].ID
	c.Plan.Warnings = append(c.Plan.Warnings, i18n.Stored("warning.quarantine"))
	return c
}

func TestOnlyVerboseMarkdownListsEveryStep(t *testing.T) {
	for _, verbose := range []bool{false, true} {
		d := Report(allLost(), Options{Verbose: verbose})
		const step = "Move the new data dir into place"
		if md := string(render(t, d.Markdown)); strings.Contains(md, step) != verbose || strings.Contains(md, "--verbose") == verbose {
			t.Errorf("verbose %t: want the steps, or else how to get them, in\n%s", verbose, md)
		}
		if !strings.Contains(string(render(t, d.HTML)), step) {
			t.Errorf("verbose %t: the HTML lacks the steps", verbose)
		}
	}
}
