package diagnose_test

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/test/sample"
)

func find(d diagnose.Diagnosis, c rules.Code) (rules.Finding, bool) {
	for _, f := range d.Findings {
		if f.Code == c {
			return f, true
		}
	}
	return rules.Finding{}, false
}

// A fully observed, healthy cluster has no findings, no unknowns and no next command.
func TestHealthyControlPlaneHasNoFindings(t *testing.T) {
	d := diagnose.Diagnose(stories.HealthyControlPlane().Facts)
	if d.Scenario != diagnose.Healthy || len(d.Findings) > 0 || len(d.Unknown) > 0 || len(d.Unjudged) > 0 || d.Next != "" || d.Cause != nil {
		t.Errorf("got %s, findings %v, unknown %v, unjudged %v, next %q; want healthy and nothing else", d.Scenario, d.Findings, d.Unknown, d.Unjudged, d.Next)
	}
}

// Each fixture produces its finding, with evidence. Without the facts that the finding needs, it is
// reported as unjudged instead.
func TestFixtures(t *testing.T) {
	covered := map[rules.Code]bool{}
	for i, x := range stories.Fixtures() {
		covered[x.Code] = true
		t.Run(fmt.Sprintf("%s/%d", x.Code, i), func(t *testing.T) {
			w := stories.HealthyControlPlane()
			x.Break(w)
			d := diagnose.Diagnose(w.Facts)
			f, ok := find(d, x.Code)
			if !ok {
				t.Fatalf("finding is missing; got %s %v", d.Scenario, d.Findings)
			}
			if len(f.Evidence) == 0 || f.Confidence == "" {
				t.Errorf("no evidence or confidence: %+v", f)
			}
			if d.Scenario == diagnose.Healthy && f.Severity == rules.Critical && f.Confidence != rules.Possible {
				t.Errorf("the finding is critical, but the scenario is healthy")
			}
			w = stories.HealthyControlPlane()
			x.Break(w)
			for _, n := range rules.NeedsOf(x.Code) {
				for h := range w.Facts.Hosts {
					w.MakeUnknown(n, h)
				}
			}
			d = diagnose.Diagnose(w.Facts)
			if _, still := find(d, x.Code); still && x.Code != rules.HostUnreachable && x.Code != rules.HostGivenUp {
				t.Errorf("still found without the facts it needs")
			}
			if !isUnjudged(d, x.Code) {
				t.Errorf("got unjudged %v and unknown %v, want the finding listed as unjudged", d.Unjudged, d.Unknown)
			}
		})
	}
	for _, c := range rules.Codes() {
		if !covered[c] {
			t.Errorf("no fixture shows %s", c)
		}
	}
}

// isUnjudged reports whether a diagnosis says that a finding could not be checked.
func isUnjudged(d diagnose.Diagnosis, c rules.Code) bool {
	if len(d.Unknown) > 0 {
		return true
	}
	for _, u := range d.Unjudged {
		for _, o := range u.Codes {
			if o == c {
				return true
			}
		}
	}
	return false
}

// isHealthy reports whether a diagnosis results in exit code 0.
func isHealthy(d diagnose.Diagnosis) bool {
	for _, f := range d.Findings {
		if f.Severity != rules.Info {
			return false
		}
	}
	return d.Scenario == diagnose.Healthy && len(d.Unknown) == 0
}

func allows(d diagnose.Diagnosis, action string) bool {
	return slices.ContainsFunc(d.Allowed, func(a diagnose.Advice) bool { return a.Action == action })
}

func forbids(d diagnose.Diagnosis, action string) bool {
	return slices.ContainsFunc(d.Forbidden, func(a diagnose.Advice) bool { return a.Action == action })
}

// makeUnknown makes one kind of fact unknown on one host, or on all hosts if host is -1.
func makeUnknown(w *stories.World, n rules.Need, host int) bool {
	if host >= 0 {
		return w.MakeUnknown(n, host)
	}
	did := false
	for h := range w.Facts.Hosts {
		did = w.MakeUnknown(n, h) || did
	}
	return did
}

// world is one incident from a fixture, a story or a seed. code is the finding that a fixture shows.
type world struct {
	name  string
	code  rules.Code
	build func() *stories.World
}

// worlds returns all known incidents, hand-built and captured, and the healthy world.
func worlds(t *testing.T) []world {
	t.Helper()
	out := []world{{"healthy", "", stories.HealthyControlPlane}}
	for i, x := range stories.Fixtures() {
		out = append(out, world{fmt.Sprintf("%s/%d", x.Code, i), x.Code, func() *stories.World {
			w := stories.HealthyControlPlane()
			x.Break(w)
			return w
		}})
	}
	for name := range stories.All() {
		out = append(out, world{"story " + name, "", func() *stories.World { return stories.Named(name).World }})
	}
	for name, build := range seeds() {
		out = append(out, world{"seed " + name, "", build})
	}
	for name, f := range fixtures(t) {
		out = append(out, world{"captured " + name, f.Code, func() *stories.World { return worldOf(f) }})
	}
	return out
}

// For every incident, each kind of fact is made unknown on one host, and on all hosts. A broken
// cluster must not become healthy, a forbidden action must not become allowed, intact data must not be
// given up, and every finding must have evidence.
func TestIntegrationUnknownFacts(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	all := make(chan world)
	var done sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		done.Go(func() {
			for x := range all {
				checkWithoutEachFact(t, x)
			}
		})
	}
	every := sample.Size(10, 1)
	list := worlds(t)
	slices.SortFunc(list, func(a, b world) int { return strings.Compare(a.name, b.name) })
	for i, x := range list {
		if i%every == 0 {
			all <- x
		}
	}
	close(all)
	done.Wait()
}

func checkWithoutEachFact(t *testing.T, x world) {
	before := diagnose.Diagnose(x.build().Facts)
	for _, f := range before.Findings {
		if len(f.Evidence) == 0 {
			t.Errorf("%s: %s has no evidence", x.name, f.Code)
		}
	}
	w := x.build()
	hosts := len(w.Facts.Hosts)
	for _, n := range stories.Needs() {
		for h := -1; h < hosts; h++ {
			if h == 2 && n != rules.NeedHash && n != rules.NeedHost && n != rules.NeedDisk && n != rules.NeedLive {
				continue // host 2 behaves like host 1, so skip it to save time
			}
			if makeUnknown(w, n, h) {
				checkWithoutFact(t, fmt.Sprintf("%s without %s of host %d", x.name, n, h), x, n, h, before, diagnose.Diagnose(w.Facts))
				w = x.build() // rebuild only if the facts were changed
			}
		}
	}
}

func checkWithoutFact(t *testing.T, at string, x world, n rules.Need, h int, before, after diagnose.Diagnosis) {
	// A finding that only logs show may be missed without them. So may a warning that needs a fact
	// which many hosts lack. Both must then be reported as unjudged.
	f, named := find(before, x.code)
	minor := named && (f.Confidence != rules.Certain || f.Severity == rules.Warning &&
		(n == rules.NeedClock || n == rules.NeedMetrics || n == rules.NeedPlaces || n == rules.NeedPods || n == rules.NeedPressure || n == rules.NeedRuns))
	if !isHealthy(before) && f.Severity != rules.Info && isHealthy(after) && !(minor && isUnjudged(after, x.code)) {
		t.Errorf("%s: %s became healthy", at, before.Scenario)
	}
	for _, a := range after.Allowed {
		if forbids(before, a.Action) {
			t.Errorf("%s: %s was forbidden and is allowed now (%s → %s)", at, a.Action, before.Scenario, after.Scenario)
		}
	}
	blind := h < 0 && forbids(after, diagnose.ActRestore)
	if c, ok := after.Chosen(); ok && c.Kind == selection.FromSnapshot && before.Level.Data == diagnose.D0 && !blind {
		t.Errorf("%s: a snapshot is chosen although the data was intact", at)
	}
	for _, f := range after.Findings {
		if len(f.Evidence) == 0 {
			t.Errorf("%s: %s has no evidence", at, f.Code)
		}
	}
}

// Facts produce the same diagnosis after a JSON round trip.
func TestDiagnosisSurvivesFactsRoundTrip(t *testing.T) {
	for _, x := range worlds(t) {
		w := x.build()
		a, _ := json.Marshal(diagnose.Diagnose(w.Facts))
		stored, err := json.Marshal(w.Facts)
		if err != nil {
			t.Fatal(err)
		}
		var again cluster.Facts
		if err := json.Unmarshal(stored, &again); err != nil {
			t.Fatal(err)
		}
		if b, _ := json.Marshal(diagnose.Diagnose(again)); string(a) != string(b) {
			t.Errorf("%s: the stored facts produce a different diagnosis:\n%s\n%s", x.name, a, b)
		}
	}
}

// Two simultaneous faults are both reported as causes.
func TestIntegrationTwoFaults(t *testing.T) {
	// These faults are independent of each other.
	roots := map[rules.Code]bool{rules.ClockSkew: true, rules.DiskFull: true, rules.KubeletCertExpired: true, rules.SAKeyDiffers: true,
		rules.EncryptionDiffers: true, rules.ManifestDuplicate: true, rules.BalancerDown: true, rules.BackupStale: true, rules.NoSpaceAlarm: true,
		rules.Diverged: true, rules.AddressOnTwoHosts: true, rules.WebhookDeadlock: true, rules.VersionHazard: true, rules.OutOfMemory: true,
		rules.APICannotDecrypt: true, rules.PeerURLDrift: true, rules.FrontProxyDiffers: true, rules.DiskSlow: true,
		rules.PhantomPods: true, rules.PVCsLost: true, rules.NodesDown: true, rules.EndpointsStale: true, rules.HookBackendDown: true}
	var all []stories.Fixture
	for _, x := range stories.Fixtures() {
		if roots[x.Code] {
			all = append(all, x)
		}
	}
	for i, x := range all {
		for _, y := range all[i+1:] {
			if x.Code == y.Code {
				continue
			}
			w := stories.HealthyControlPlane()
			x.Break(w)
			y.Break(w)
			d := diagnose.Diagnose(w.Facts)
			for _, c := range []rules.Code{x.Code, y.Code} {
				if f, ok := find(d, c); !ok {
					t.Errorf("%s and %s: %s is not found", x.Code, y.Code, c)
				} else if len(f.CausedBy) > 0 && !includesEither(f.CausedBy, x.Code, y.Code) {
					t.Errorf("%s and %s: %s is attributed to %v", x.Code, y.Code, c, f.CausedBy)
				}
			}
		}
	}
}

// includesEither reports whether a or b is among the causes.
func includesEither(causes []rules.Code, a, b rules.Code) bool {
	for _, c := range causes {
		if c == a || c == b {
			return true
		}
	}
	return false
}
