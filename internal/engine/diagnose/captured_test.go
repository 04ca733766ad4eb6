package diagnose_test

import (
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/test/captured"
)

// fixtures returns the facts that were captured from real faults. See testdata/captured.
func fixtures(t *testing.T) map[string]captured.Fixture {
	t.Helper()
	all, err := captured.Read("testdata/captured")
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// worldOf returns a copy of captured facts, for modification.
func worldOf(f captured.Fixture) *stories.World {
	return &stories.World{Facts: deepCopy(f.Facts)}
}

// Real faults are found with evidence and the right root cause, and a healthy cluster has no findings.
// Without the facts that a finding needs, it is reported as unjudged and the cluster is not healthy.
func TestCaptured(t *testing.T) {
	classes := map[rules.Code]bool{}
	for name, x := range fixtures(t) {
		t.Run(name, func(t *testing.T) {
			d := diagnose.Diagnose(x.Facts)
			if x.Code == "" && !isHealthy(d) {
				t.Errorf("healthy cluster: got %s with findings %v and unknowns %v, want none", d.Scenario, codesOf(d), d.Unknown)
			}
			if d.Cause == nil && x.Cause != "" || d.Cause != nil && d.Cause.Code != x.Cause {
				t.Errorf("got root cause %+v, want %q", d.Cause, x.Cause)
			}
			for _, c := range append(x.Also, x.Code) {
				if classes[c] = true; c != "" {
					checkCaptured(t, x, d, c)
				}
			}
		})
	}
	if delete(classes, ""); len(classes) < 100 {
		t.Errorf("got %d captured finding codes, want at least 100", len(classes))
	}
}

// checkCaptured checks that a finding is reported, and is unjudged without the facts that it needs.
func checkCaptured(t *testing.T, x captured.Fixture, d diagnose.Diagnosis, c rules.Code) {
	t.Helper()
	f, ok := find(d, c)
	if !ok || len(f.Evidence) == 0 || f.Confidence == "" {
		t.Fatalf("want %s with evidence, got %+v in %s %v", c, f, d.Scenario, codesOf(d))
	}
	w := worldOf(x)
	for _, n := range rules.NeedsOf(c) {
		makeUnknown(w, n, -1)
	}
	d = diagnose.Diagnose(w.Facts)
	if _, still := find(d, c); still && c != rules.HostUnreachable && c != rules.HostGivenUp {
		t.Errorf("%s is found without the facts it needs", c)
	}
	// As in checkWithoutFact: many members serve no metrics, so a warning that needs them may be
	// missed, provided that this is reported.
	minor := f.Severity == rules.Info || f.Severity == rules.Warning && slices.Contains(rules.NeedsOf(c), rules.NeedMetrics)
	if !minor && isHealthy(d) || !isUnjudged(d, c) {
		t.Errorf("%s without the facts it needs: %s, unknown %v, not judged %v", c, d.Scenario, d.Unknown, d.Unjudged)
	}
}

// A wrong clock on any host is found together with each real fault, and neither hides the other.
func TestCapturedWithClockSkew(t *testing.T) {
	for name, x := range fixtures(t) {
		if x.Code == "" || x.Code == rules.ClockSkew || len(x.Facts.Hosts) < 3 {
			continue
		}
		for i, h := range x.Facts.Hosts {
			if !h.Reached.OK {
				continue
			}
			w := worldOf(x)
			clock := &w.Facts.Hosts[i].Reached.Value.Clock
			const ahead = 30 * time.Minute // within all certificates
			*clock = clock.Add(ahead)
			for _, l := range w.Facts.Hosts[i].Node.Logs { // the host logs with that clock
				for j, s := range l.Signs.Value {
					if !s.Last.IsZero() {
						l.Signs.Value[j].Last = s.Last.Add(ahead)
					}
				}
			}
			d := diagnose.Diagnose(w.Facts)
			_, ok := find(d, x.Code)
			skew, also := find(d, rules.ClockSkew)
			if !ok || !also || skew.Subject != h.Name || len(skew.CausedBy) > 0 {
				t.Errorf("%s with a wrong clock on %s: got %s %v, want both findings", name, h.Name, d.Scenario, codesOf(d))
			}
		}
	}
}

// For a full disk, the advice is to free space, even if the cluster still serves.
func TestFullDiskAdvisesFreeingSpace(t *testing.T) {
	d := diagnose.Diagnose(fixtures(t)["disk-full"].Facts)
	if !slices.ContainsFunc(d.Allowed, func(a diagnose.Advice) bool { return a.Action == diagnose.ActFreeSpace }) || !forbids(d, diagnose.ActRestore) {
		t.Errorf("%s: allowed %+v, forbidden %+v", d.Scenario, d.Allowed, d.Forbidden)
	}
}
