package diagnose_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// TestVariationsChangeOnlyOnPurpose covers the boundaries of the rules. A variation changes one or two
// facts of a known incident, so that a limit is just reached or one condition fails, and records how
// the diagnosis changes. See testdata/variations/README.md.
func TestVariationsChangeOnlyOnPurpose(t *testing.T) {
	files, err := filepath.Glob("testdata/variations/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no variations: %v", err)
	}
	known := incidents(t)
	for _, file := range files {
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var all []string
		for text := range strings.SplitSeq(strings.TrimSpace(string(want)), "\n\n") {
			lines := slices.DeleteFunc(strings.Split(text, "\n"), func(l string) bool { return strings.HasPrefix(l, " ") })
			effect, err := vary(known, lines[0], lines[1:])
			if err != nil {
				t.Fatalf("%s: %s: %v", file, lines[0], err)
			}
			all = append(all, strings.Join(append(lines, effect...), "\n")+"\n")
		}
		got := strings.Join(all, "\n")
		if *update {
			if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if diff := cmp.Diff(string(want), got); diff != "" {
			t.Errorf("%s: if this change is intended, run: go test ./internal/engine/diagnose -run TestVariations -update\n%s", file, diff)
		}
	}
}

// incidents names the worlds so that adding a fixture does not rename those of other findings.
func incidents(t *testing.T) map[string]world {
	out, seen := map[string]world{}, map[string]int{}
	for _, x := range worlds(t) {
		name, _, _ := strings.Cut(x.name, "/")
		if seen[name]++; seen[name] > 1 {
			name = fmt.Sprint(name, " ", seen[name])
		}
		out[name] = x
	}
	return out
}

// vary returns how changes to an incident's facts change its diagnosis.
func vary(known map[string]world, name string, changes []string) ([]string, error) {
	x, ok := known[name]
	if !ok {
		return nil, fmt.Errorf("no incident is called %q", name)
	}
	facts := deepCopy(x.build().Facts) // the parts of a story share their slices
	for _, h := range facts.Hosts {    // stories build the file systems in random order
		slices.SortStableFunc(h.Node.FileSystems, func(a, b cluster.Known[cluster.FileSystem]) int { return strings.Compare(a.Value.Role, b.Value.Role) })
	}
	before := statements(diagnose.Diagnose(facts))
	for _, c := range changes {
		path, value, _ := strings.Cut(c, " = ")
		if err := setFact(reflect.ValueOf(&facts).Elem(), pathSteps(path), value, facts.At); err != nil {
			return nil, fmt.Errorf("%s: %w", c, err)
		}
	}
	return effect(before, statements(diagnose.Diagnose(facts))), nil
}

func pathSteps(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return strings.ContainsRune(".[]", r) })
}

// setFact assigns a value to the field at a path.
func setFact(v reflect.Value, path []string, value string, now time.Time) error {
	if len(path) == 0 {
		return assign(v, value, now)
	}
	v = reflect.Indirect(v)
	step, rest := path[0], path[1:]
	i, err := strconv.Atoi(step)
	switch list := v.Kind() == reflect.Slice; {
	case v.Kind() == reflect.Struct && v.FieldByName(step).IsValid():
		return setFact(v.FieldByName(step), rest, value, now)
	case list && step == "*":
		for i := range v.Len() {
			if err := setFact(v.Index(i), rest, value, now); err != nil {
				return err
			}
		}
		return nil
	case list && step == "+":
		v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
		return setFact(v.Index(v.Len()-1), rest, value, now)
	case !list || err != nil || i >= v.Len():
		return fmt.Errorf("there is no %s", step)
	case len(rest) == 0 && value == "gone":
		v.Set(reflect.AppendSlice(v.Slice3(0, i, i), v.Slice(i+1, v.Len())))
		return nil
	}
	return setFact(v.Index(i), rest, value, now)
}

func assign(v reflect.Value, value string, now time.Time) error {
	v.SetZero()
	if offset, ok := strings.CutPrefix(value, "now"); ok {
		d, err := time.ParseDuration(offset)
		v.Set(reflect.ValueOf(now.Add(d)))
		return err
	}
	if value == "unknown" {
		value = `{"why":"it could not be read"}`
	}
	return json.Unmarshal([]byte(value), v.Addr().Interface())
}

// statements returns the contents of a diagnosis as self-contained lines.
func statements(d diagnose.Diagnosis) []string {
	var out []string
	add := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	add("%s %s", d.Level, d.Scenario)
	add("summary %v", keyed(d.Summary))
	add("next %s", d.Next)
	add("cluster %s, highest revision %s", figure(d.ClusterID), figure(d.HighestRevision))
	if d.Cause != nil {
		add("cause %s %s", d.Cause.Code, d.Cause.Subject)
	}
	for _, m := range d.Members {
		add("%s is %s", m.Name, m.State)
	}
	for _, a := range d.Allowed {
		add("allowed %s %v", a.Action, keyed(a.Text))
	}
	for _, a := range d.Forbidden {
		add("forbidden %s %v", a.Action, keyed(a.Text))
	}
	for _, u := range d.Unknown {
		add("%v", keyed(u))
	}
	for _, u := range d.Unjudged {
		add("unjudged %s of %s: %s, skipped %v", u.Fact, u.Subject, u.Why, u.Skipped)
	}
	for _, f := range d.Findings {
		add("%s %s %s %s %v %q", f.Severity, f.Code, f.Subject, f.Confidence, f.CausedBy, f.Text.Args[1:])
		for _, e := range f.Evidence {
			add("  for %s %s: %s", f.Code, f.Subject, e)
		}
		for _, e := range f.Against {
			add("  against %s %s: %s", f.Code, f.Subject, e)
		}
	}
	for i, c := range d.Candidates {
		add("candidate %d: %s, %s, %v", i+1, c.ID, c.Integrity, keyed(c.Why))
		add("  %s is at revision %s, entry %d/%d%s", c.ID, figure(c.Revision), c.LastTerm, c.LastIndex, nonEmptyPairs("member", c.Member, "log", c.Log, "db", c.DB))
		add("  %s loses %s revisions, %s objects, proven %v", c.ID, figure(c.Loss.Revisions), figure(c.Loss.Objects), c.Loss.Proven)
		if !c.Loss.Since.IsZero() {
			add("  %s loses the last %s", c.ID, d.At.Sub(c.Loss.Since))
		}
		for _, w := range c.Loss.UnknownPods {
			add("  %s lacks %v", c.ID, w)
		}
		for _, h := range c.Hazards {
			add("  %s: %v", c.ID, keyed(h))
		}
		if c.Loss.Doubt != nil {
			add("  %s: %v", c.ID, keyed(*c.Loss.Doubt))
		}
		if c.HazardsUnknown != nil {
			add("  %s: %v", c.ID, keyed(*c.HazardsUnknown))
		}
	}
	return out
}

// keyed formats a message as its key and arguments, without its wording.
func keyed(t i18n.Text) string { return strings.TrimSuffix(fmt.Sprint(t.Key, " ", t.Args), " []") }

func figure[T any](k cluster.Known[T]) string {
	if !k.OK {
		return "?"
	}
	return fmt.Sprint(k.Value)
}

// nonEmptyPairs formats the name and value pairs that have a value.
func nonEmptyPairs(pairs ...string) (out string) {
	for p := range slices.Chunk(pairs, 2) {
		if p[1] != "" {
			out += ", " + p[0] + " " + p[1]
		}
	}
	return out
}

// effect returns the statements that were removed and added.
func effect(before, after []string) []string {
	var out []string
	only := func(sign string, these, others []string) {
		for _, s := range these {
			if !slices.Contains(others, s) {
				out = append(out, strings.TrimRight(fmt.Sprintf("  %s %.200s", sign, strings.ReplaceAll(s, "\n", " ")), " "))
			}
		}
	}
	only("-", before, after)
	only("+", after, before)
	if out == nil {
		return []string{"  the same answer"}
	}
	return out
}
