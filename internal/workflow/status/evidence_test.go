package status

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/verify"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/test/captured"
	"github.com/salvor-project/salvor/test/sample"
)

func observed(f cluster.Facts) workflow.Observation {
	return workflow.Observation{Facts: f, Diagnosis: diagnose.Diagnose(f)}
}

// TestNoVerdictGainsFromLessEvidence makes each fact of each incident unknown in turn: on one host, and then on
// all. It also takes each host away. No verdict may become good, and none may stay good if it has named that fact.
// An ordinary run tries every fact on the sound cluster and the past faults, and a sample of them on the stories and the fixtures.
func TestNoVerdictGainsFromLessEvidence(t *testing.T) {
	all, every := incidents(t), map[string]int{"story": sample.Size(5, 1), "fixture": sample.Size(150, 1), "recorded": sample.Size(150, 1)}
	for i, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := all[name]
			before := verdictsOn(t.Context(), f)
			kind, _, _ := strings.Cut(name, " ")
			for j, gap := range gapsIn(&f) {
				if (i+j)%max(every[kind], 1) != 0 {
					continue
				}
				restore := gap.open()
				for subject, after := range verdictsOn(t.Context(), f) {
					switch was, existed := before[subject]; {
					case !after.good:
					case existed && !was.good && !after.isPartial:
						t.Errorf("without %s, %s becomes good", gap.names, subject)
					case slices.ContainsFunc(after.facts, gap.hides):
						t.Errorf("without %s, %s still rests on %s", gap.names, subject, after.facts)
					}
				}
				restore()
			}
		})
	}
}

// incidents returns every story, every fixture of a rule, every recorded fixture, and the past faults.
func incidents(t *testing.T) map[string]cluster.Facts {
	all := map[string]cluster.Facts{"sound": stories.HealthyControlPlane().WithPrograms().WithWorkloads().Facts}
	all["unsafe verdict unread-wal"] = unreadWAL()
	all["unsafe verdict large-damaged-majority"] = divergedBesideALostMember()
	for name := range stories.All() {
		all["story "+name] = stories.Named(name).World.Facts
	}
	story := all["story power-cut"] // its dbs contradict each other, and a proof is right once either is hidden
	story.Hosts[0].Members[0].Disk.Value.DB = story.Hosts[2].Members[0].Disk.Value.DB
	for i, x := range stories.Fixtures() {
		w := stories.HealthyControlPlane()
		x.Break(w)
		all[fmt.Sprint("fixture ", x.Code, " ", i)] = w.Facts
	}
	recorded, err := captured.Read("../../engine/diagnose/testdata/captured")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range all {
		addNextStarts(f)
	}
	for name, x := range recorded {
		all["recorded "+name] = x.Facts
	}
	return all
}

// addNextStarts sets a sound next start for the members whose story has none. No verification could pass without it.
func addNextStarts(f cluster.Facts) {
	for _, h := range f.Hosts {
		for i, m := range h.Members {
			if configured, _ := f.Config.Member(m.Name); !m.Start.OK && m.Start.Why == "" {
				h.Members[i].Start = cluster.Is(cluster.NextStart{DataDir: configured.DataDir})
			}
		}
	}
}

// unreadWAL returns a cluster whose lost leader m3 may have acknowledged entry 101, which only m2 has stored.
// No db is left to replay that WAL on. The WAL of m1 needs none, but ends at the commit index, 100.
func unreadWAL() cluster.Facts {
	w := stories.Serving().Gone("m3").Dead("m1").NoQuorum("m2").Damaged("m1", cluster.DamageDB).Damaged("m2", cluster.DamageDB)
	wal, live := &w.Member("m1").Disk.Value.Log.Value, &w.Member("m2").Live.Value
	wal.LastIndex, wal.FromBootstrap = 100, true
	live.Index, live.AppliedIndex = 100, 100
	w.Facts.Compared.Sources = []cluster.MeasuredSource{{ID: "survivor:m1", Revision: live.Revision}}
	return w.Facts
}

// divergedBesideALostMember returns a cluster that has lost m3, and whose other members have different data.
// A replacement for m3 could give the damaged copy the majority.
func divergedBesideALostMember() cluster.Facts {
	w := stories.Serving().Gone("m3")
	for i, name := range []string{"m1", "m2"} {
		live := &w.Member(name).Live.Value
		live.CommonHash = cluster.Is(cluster.HashKV{Revision: 90, Hash: uint32(i)})
	}
	return w.Facts
}

// claim is a verdict, with the facts that it names.
type claim struct {
	good  bool
	facts []string
	// isPartial is true for a verdict that speaks only of the facts that it names, as one link, check or proof does.
	// It may become good once a fact is gone that it has not named.
	isPartial bool
}

// lossless is the verdict that lets --yes replace data.
const lossless = "the promise that a recovery loses nothing"

// verdictsOn returns all verdicts that follow from the facts alone.
func verdictsOn(ctx context.Context, f cluster.Facts) map[string]claim {
	o := observed(f)
	health := checkHealth(o)
	all := map[string]claim{"the status": {good: health.State.Good(), facts: health.Facts}}
	for _, c := range o.Diagnosis.Candidates {
		all["no loss from "+c.ID] = claim{c.Loss.None(), c.Loss.Facts, true}
		all["the integrity of "+c.ID] = claim{good: c.Integrity == selection.Intact}
	}
	recovery, err := plan.Build(f, o.Diagnosis, plan.Choices{Case: "case", Token: "token"})
	if err == nil && recovery.HasStep(action.KindSetAside) {
		all[lossless] = claim{good: recovery.Loss.None(), facts: recovery.Loss.Facts}
	} else if chosen, _ := o.Diagnosis.Chosen(); o.Diagnosis.Scenario != diagnose.Healthy && !chosen.Loss.None() {
		all[lossless] = claim{}
	}
	all["the decision to copy the data to a new member"] = claim{good: err == nil && recovery.HasStep(action.KindAddLearner)}
	for _, n := range o.Diagnosis.Chain {
		for _, l := range n.Links {
			all[fmt.Sprint("the link ", l.Name, " of ", n.Host)] = claim{l.State.Passed(), l.Facts, true}
		}
	}
	all["the chain"] = claim{good: len(o.Diagnosis.Chain) > 0 && !slices.ContainsFunc(o.Diagnosis.Chain, func(n chain.Node) bool { return !n.Works() })}
	for _, item := range audit.Evaluate(audit.Input{Facts: f, Diagnosis: o.Diagnosis}).Items {
		all["the audit of "+item.Check] = claim{good: item.Grade.Passed(), facts: item.Facts}
	}
	p := plan.Plan{Task: "test", Config: f.Config, Expect: plan.Expect{Checks: []plan.Check{plan.CheckLeader, plan.CheckMembers, plan.CheckAlarms, plan.CheckNextStart}}}
	for _, m := range f.Config.Members {
		p.Expect.Members = append(p.Expect.Members, m.Name)
	}
	v := verify.Verify(ctx, verify.Subject{Plan: p, Facts: f}, f.At)
	for _, c := range v.Checks {
		all["the check "+c.Name] = claim{c.Result.Passed(), c.Facts, true}
	}
	all["the verification"] = claim{good: v.Passed}
	return all
}

// gap is some facts that become unknown together.
type gap struct {
	names []string
	facts []reflect.Value
	// host is set if the whole host becomes unreachable.
	host *cluster.HostFacts
}

// open makes the facts unknown, until restore is called.
func (g gap) open() (restore func()) {
	const why = "taken away"
	if h := g.host; h != nil {
		was := *h
		*h = cluster.HostFacts{Name: h.Name, Reached: cluster.Unknown[cluster.HostInfo](why)}
		return func() { *h = was }
	}
	var was []any
	for _, k := range g.facts {
		was = append(was, k.Interface())
		k.SetZero()
		k.FieldByName("Why").SetString(why)
	}
	return func() {
		for i, k := range g.facts {
			k.Set(reflect.ValueOf(was[i]))
		}
	}
}

// hides reports whether the gap contains the fact with a name.
func (g gap) hides(fact string) bool {
	return slices.ContainsFunc(g.names, func(name string) bool { return fact == name || strings.HasPrefix(fact, name+".") })
}

// gapsIn returns a gap for each known fact, one for each kind of fact, and one for each host.
func gapsIn(f *cluster.Facts) (all []gap) {
	kinds := map[string]gap{}
	add := func(subject, path string, k reflect.Value) {
		name := subject + ": " + path
		all = append(all, gap{names: []string{name}, facts: []reflect.Value{k}})
		kinds[path] = gap{names: append(kinds[path].names, name), facts: append(kinds[path].facts, k)}
	}
	eachFact(reflect.ValueOf(f).Elem(), "cluster", "", add)
	for _, path := range slices.Sorted(maps.Keys(kinds)) {
		if len(kinds[path].facts) > 1 {
			all = append(all, kinds[path])
		}
	}
	for i := range f.Hosts {
		all = append(all, gap{names: []string{f.Hosts[i].Name + ": reached"}, host: &f.Hosts[i]})
	}
	return all
}

// eachFact visits the known facts in v, with the host or member that they are about and their JSON path.
func eachFact(v reflect.Value, subject, path string, visit func(subject, path string, k reflect.Value)) {
	switch t := v.Type(); {
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			eachFact(v.Index(i), subject, path, visit)
		}
	case t.Kind() != reflect.Struct:
	case strings.HasPrefix(t.Name(), "Known["):
		if v.FieldByName("OK").Bool() && path != "reached" { // an unreachable host has no other facts
			visit(subject, path, v)
			eachFact(v.FieldByName("Value"), subject, path, visit)
		}
	default:
		if t == reflect.TypeFor[cluster.HostFacts]() || t == reflect.TypeFor[cluster.MemberFacts]() {
			subject, path = v.FieldByName("Name").String(), ""
		}
		for field, value := range v.Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); field.IsExported() {
				eachFact(value, subject, strings.Trim(path+"."+name, "."), visit)
			}
		}
	}
}
