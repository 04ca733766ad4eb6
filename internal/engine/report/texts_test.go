package report

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/captured"
	"github.com/salvor-project/salvor/test/sample"
)

// For every failure, with any fact missing, no message in any language may have an empty name, an
// unfilled placeholder or a double space.
func TestMessagesHaveNoGaps(t *testing.T) {
	checked, reported := map[string]bool{}, map[string]bool{}
	texts := 0
	checkWorld := func(name string, w *stories.World) {
		d := diagnose.Diagnose(w.Facts)
		all := textsOf(reflect.ValueOf(d))
		p, err := plan.Build(w.Facts, d, plan.Choices{Case: "c", Token: "t"})
		if err == nil {
			all = append(append(all, textsOf(reflect.ValueOf(p))...), ApprovalQuestions(p)...)
			for _, s := range p.Steps {
				all = append(all, s.Action.Text())
			}
		}
		texts += len(all)
		for _, x := range all {
			id := strings.Join(append([]string{x.Key, x.Format}, x.Args...), "\x00")
			if checked[id] {
				continue
			}
			checked[id] = true
			why := findGap(x)
			if why == "" || reported[x.Key+why] {
				continue
			}
			reported[x.Key+why] = true
			t.Errorf("%s: %s %q: %s\n%s\n%s", name, x.Key, x.Args, why, x.In(i18n.English), x.In(i18n.Chinese))
		}
		for _, f := range d.Findings {
			if f.Subject == "" {
				t.Errorf("%s: %s has no subject", name, f.Code)
			}
		}
	}
	ghost := stories.Serving().Unreached("m2", "m3") // a voter that was added and never started
	ghost.Facts.Config.Members, ghost.Facts.Config.Hosts, ghost.Facts.Hosts = ghost.Facts.Config.Members[:2], ghost.Facts.Config.Hosts[:2], ghost.Facts.Hosts[:2]
	for _, list := range [][]cluster.MemberEntry{ghost.Member("m1").Live.Value.Members.Value, ghost.Member("m1").Disk.Value.DB.Value.Members} {
		list[2].Name = ""
	}
	checkWorld("ghost", ghost)
	for name := range stories.All() {
		checkWorld(name, stories.Named(name).World)
		for _, n := range stories.Needs() {
			for host := range sample.Size(1, 3) {
				if w := stories.Named(name).World; host < len(w.Facts.Hosts) && w.MakeUnknown(n, host) {
					checkWorld(fmt.Sprintf("%s without %s of %d", name, n, host), w)
				}
			}
		}
	}
	for i, f := range stories.Fixtures() {
		w := stories.HealthyControlPlane()
		f.Break(w)
		checkWorld(fmt.Sprintf("%s (%d)", f.Code, i), w)
	}
	real, err := captured.Read("../diagnose/testdata/captured")
	if err != nil {
		t.Fatal(err)
	}
	for name, f := range real {
		checkWorld(name, &stories.World{Facts: f.Facts})
	}
	if texts < 10_000 {
		t.Errorf("found only %d messages, want at least 10000", texts)
	}
}

// textsOf returns all messages in a value.
func textsOf(v reflect.Value) []i18n.Text {
	var out []i18n.Text
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			return textsOf(v.Elem())
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			out = append(out, textsOf(v.Index(i))...)
		}
	case reflect.Map:
		for _, k := range v.MapKeys() {
			out = append(out, textsOf(v.MapIndex(k))...)
		}
	case reflect.Struct:
		if x, ok := v.Interface().(i18n.Text); ok {
			if x.Key == "" {
				return nil
			}
			return []i18n.Text{x}
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				out = append(out, textsOf(v.Field(i))...)
			}
		}
	}
	return out
}

// findGap describes what is missing from a message, or returns "". Arguments can contain arbitrary
// output from other programs, so it replaces each non-empty one with a single letter.
func findGap(x i18n.Text) string {
	plain := i18n.Text{Key: x.Key, Format: x.Format}
	for _, a := range x.Args {
		if list := ", " + a + ", "; a != "" && strings.Contains(list, ", , ") {
			return "an empty name in a list"
		}
		if strings.TrimSpace(a) != "" {
			a = "x"
		}
		plain.Args = append(plain.Args, a)
	}
	more := i18n.Text{Key: x.Key, Format: x.Format, Args: append(slices.Clone(plain.Args), slices.Repeat([]string{"\x01"}, 12)...)}
	for _, l := range []i18n.Language{i18n.English, i18n.Chinese} {
		if strings.Contains(more.In(l), "\x01") {
			return "an unfilled placeholder"
		}
		text := plain.In(l)
		for _, s := range []string{"  ", "%[", "%s", "{", "}", " :", " ,", " ;", " .", "()", "（）", " ：", "：；", "：。", "： "} {
			if strings.Contains(text, s) {
				return fmt.Sprintf("%q in it", s)
			}
		}
		if text != strings.TrimSpace(text) || text == "" {
			return "leading or trailing space"
		}
	}
	return ""
}
