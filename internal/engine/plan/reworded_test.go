package plan_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/captured"
)

// The test rewords every message in the facts, and checks that the diagnosis and the plan do not
// change. Libraries, kernels, etcd and Kubernetes reword their messages every few months.
func TestMessageWordingDoesNotAffectDecisions(t *testing.T) {
	worlds := map[string]cluster.Facts{}
	for name, s := range stories.All() {
		worlds["story "+name] = s.World.Facts
	}
	for i, x := range stories.Fixtures() {
		w := stories.HealthyControlPlane()
		x.Break(w)
		worlds[fmt.Sprintf("fixture %d, %s", i, x.Code)] = w.Facts
	}
	all, err := captured.Read("../diagnose/testdata/captured")
	if err != nil {
		t.Fatal(err)
	}
	for name, x := range all {
		worlds["captured "+name] = x.Facts
	}
	texts := 0
	for name, f := range worlds {
		before := decisions(f)
		texts += reword(reflect.ValueOf(&f).Elem(), "")
		if diff := cmp.Diff(before, decisions(f)); diff != "" {
			t.Errorf("%s: rewording changed a decision:\n%s", name, diff)
		}
	}
	if texts < 1000 {
		t.Errorf("only %d texts were reworded, want at least 1000", texts)
	}
}

// reword changes every human-readable string in place, and returns their number.
func reword(v reflect.Value, field string) int {
	n := 0
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				n += reword(v.Field(i), f.Name)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			n += reword(v.Index(i), field)
		}
	case reflect.String:
		if slices.Contains([]string{"Why", "What", "Sample", "Fatal", "ClientProblem", "HashSkipped", "Barred"}, field) && v.String() != "" && v.CanSet() {
			v.SetString(fmt.Sprintf("other words, %x", v.String()))
			n++
		}
	}
	return n
}

// decisions returns what a diagnosis and its plan decide, without any rendered text.
func decisions(f cluster.Facts) []string {
	d := diagnose.Diagnose(f)
	out := []string{string(d.Scenario), d.Level.String(), d.Summary.Key, d.Next, d.Fingerprint()}
	for _, x := range d.Findings {
		out = append(out, fmt.Sprint("finding ", x.Code, x.Severity, x.Subject, x.Confidence, x.CausedBy, len(x.Evidence)))
	}
	for _, x := range d.Candidates {
		out = append(out, fmt.Sprint("candidate ", x.ID, x.Chosen, x.Integrity, x.Loss.Proven, x.Loss.Revisions.Value))
	}
	for _, x := range slices.Concat(d.Allowed, d.Forbidden) {
		out = append(out, "advice "+x.Action+" "+x.Text.Key)
	}
	for _, x := range d.Members {
		out = append(out, fmt.Sprint("member ", x.Name, x.State))
	}
	for _, x := range d.Unknown {
		out = append(out, "unknown "+x.Key)
	}
	p, err := plan.Build(f, d, choices())
	for _, e := range []error{plan.ErrHealthy, plan.ErrRefused, plan.ErrInsufficientFacts, plan.ErrNoCandidate} {
		if errors.Is(err, e) {
			out = append(out, e.Error())
		}
	}
	for _, s := range p.Steps {
		b, err := json.Marshal(s)
		out = append(out, fmt.Sprint("step ", string(b), err))
	}
	return out
}
