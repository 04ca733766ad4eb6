package i18n

import (
	"go/ast"
	"maps"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"testing"
	"unicode"
)

func tables() map[string]map[string]entry {
	return map[string]map[string]entry{"unknowns": unknowns, "scenarios": scenarios, "advice": advice, "candidates": candidates, "actions": actions, "verdicts": verdicts,
		"words": words, "screens": screens, "reports": reports, "vaults": vaults, "certificates": certificates, "undeletes": undeletes, "quarantines": quarantines, "aftercare": aftercare, "readiness": readiness,
		"drills": drills, "powers": powers, "heals": heals, "standbys": standbys, "protection": protection, "logs": logs, "pageWords": pageWords, "addresses": addresses}
}

// scanFormat returns the number of arguments that a format needs, and any verbs other than %s.
func scanFormat(form string) (last int, strange []string) {
	rest := form
	for v := range verbs(form) {
		last = max(last, v.arg+1)
		if v.arg < 0 || v.spec == "%s" {
			rest = strings.Replace(rest, form[v.start:v.end], "", 1)
		}
	}
	if strings.Contains(rest, "%") {
		strange = append(strange, rest)
	}
	return last, strange
}

// sameInBoth lists the messages that are the same in Chinese, where the English term is used.
var sameInBoth = map[string]bool{"state.learner": true, "check.revision": true, "column.revision": true,
	"column.position": true, "decided.note": true, "screen.revision": true, "screen.case": true, "report.case": true, "need.log": true, "need.db": true}

func TestBothLanguages(t *testing.T) {
	seen := map[string]string{}
	for table, entries := range tables() {
		for key, e := range entries {
			if other, twice := seen[key]; twice {
				t.Errorf("%s is defined in both %s and %s", key, other, table)
			}
			seen[key] = table
			if e.en == "" || e.zh == "" {
				t.Errorf("%s lacks a language: en %q, zh %q", key, e.en, e.zh)
			}
			if han(e.en) {
				t.Errorf("%s: Chinese in the English text %q", key, e.en)
			}
			if !han(e.zh) && !sameInBoth[key] {
				t.Errorf("%s: no Chinese in %q", key, e.zh)
			}
			for _, form := range []string{e.en, e.zh} {
				if _, strange := scanFormat(form); len(strange) > 0 {
					t.Errorf("%s: unsupported verbs: %q", key, strange)
				}
			}
			if _, ok := find(key); !ok {
				t.Errorf("find does not know %s of table %s", key, table)
			}
		}
	}
}

func han(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return unicode.Is(unicode.Han, r) })
}

// checkMessage checks that a message exists, and needs no more arguments than its caller passes.
func checkMessage(t *testing.T, key string, args int, where string) {
	t.Helper()
	e, ok := find(key)
	if !ok {
		t.Errorf("%s: the catalogue lacks %q", where, key)
		return
	}
	for lang, form := range map[Language]string{English: e.en, Chinese: e.zh} {
		if last, _ := scanFormat(form); args >= 0 && last > args {
			t.Errorf("%s: %s in %s wants argument %d and is given %d: %q", where, key, lang, last, args, form)
		}
	}
}

// Every message ID that the module's source uses must be in the catalog.
func TestEveryMessageIDExists(t *testing.T) {
	total := 0
	for dir, src := range readSources(t) {
		if filepath.Base(dir) == "i18n" {
			continue
		}
		for _, u := range src.uses() {
			total++
			switch {
			case u.whole:
				checkMessage(t, u.key, u.args, u.where)
			case u.key == "":
				continue // a wrapper that forwards its key, such as Options.say
			case isFailureClassKey(u.key):
				continue // registered by package diagnose
			case !anyKeyHasPrefix(u.key):
				t.Errorf("%s: no message ID begins with %q", u.where, u.key)
			}
		}
	}
	if total < 100 {
		t.Errorf("only %d messages were found in the sources: the search is broken", total)
	}
}

// isFailureClassKey reports whether key belongs to a class of failure.
func isFailureClassKey(key string) bool {
	return slices.ContainsFunc([]string{"title.", "finding.", "repair.", "wrong."}, func(part string) bool { return strings.HasPrefix(key, part) })
}

func anyKeyHasPrefix(prefix string) bool {
	for _, entries := range tables() {
		for key := range entries {
			if strings.HasPrefix(key, prefix) {
				return true
			}
		}
	}
	return false
}

// Every action must have a message that matches its arguments.
func TestActions(t *testing.T) {
	src := readSources(t)[filepath.Join("..", "..", "..", "internal", "engine", "run", "action")]
	kinds, args := map[string]string{}, map[string]int{}
	for _, f := range src.functions() {
		switch {
		case f.receiver == "":
		case f.name == "Kind":
			ret, ok := f.body.List[0].(*ast.ReturnStmt)
			if id, is := ret.Results[0].(*ast.Ident); ok && is {
				kinds[f.receiver] = src.typed["Kind"][id.Name]
			}
		case f.name == "Text":
			src.calls(f, func(call *ast.CallExpr, name string) {
				if name == "New" {
					args[f.receiver] = len(call.Args) - 1
				}
			})
		}
	}
	if len(kinds) != len(src.typed["Kind"]) {
		t.Errorf("%d actions for %d kinds", len(kinds), len(src.typed["Kind"]))
	}
	for receiver, kind := range kinds {
		n, ok := args[receiver]
		if !ok {
			t.Errorf("action %s has no message", kind)
		}
		checkMessage(t, "action."+kind, n, "action "+kind)
	}
}

// Every enum value from which a message ID is built at run time must have a message.
func TestConstants(t *testing.T) {
	sources, constants := readSources(t), map[string]map[string]string{}
	for _, dir := range []string{"base/cluster", "engine/diagnose", "engine/diagnose/rules", "engine/diagnose/selection"} {
		maps.Copy(constants, sources[filepath.Join("..", "..", "..", "internal", dir)].typed)
	}
	given := map[string]int{"stopped": 2, "no-space": 0, "certs-expired": 0, "blocked": 0, "degraded": 0}
	for _, s := range sorted(constants["Scenario"]) {
		n, ok := given[s]
		if !ok {
			n = 1
		}
		checkMessage(t, "scenario."+s, n, "scenario "+s)
		checkMessage(t, "name."+s, 0, "scenario "+s)
	}
	for typ, prefix := range map[string]string{"CandidateKind": "candidate.chosen.", "Availability": "availability.", "Data": "data.",
		"State": "state.", "Severity": "severity.", "Integrity": "integrity."} {
		if len(constants[typ]) == 0 {
			t.Errorf("found no constants of type %s", typ)
		}
		for _, v := range sorted(constants[typ]) {
			checkMessage(t, prefix+v, 0, typ+" "+v)
		}
	}
	for _, v := range sorted(constants["State"]) {
		checkMessage(t, "became."+v, 1, "State "+v)
	}
}

func sorted(m map[string]string) []string {
	var out []string
	for _, v := range m {
		out = append(out, v)
	}
	sort.Strings(out)
	return out
}
