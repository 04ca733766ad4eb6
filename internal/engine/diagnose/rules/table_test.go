package rules

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

var update = flag.Bool("update", false, "rewrite docs/reference/failures*.md")

// Causes come before their effects, codes are unique and in kebab case, and every rule has needs.
func TestTable(t *testing.T) {
	seen := map[Code]bool{}
	form := regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)
	for _, r := range table() {
		if seen[r.code] || !form.MatchString(string(r.code)) {
			t.Errorf("%s is duplicated, or is not kebab case", r.code)
		}
		for _, c := range r.causes {
			if !seen[c] {
				t.Errorf("%s is caused by %s, which does not come before it", r.code, c)
			}
		}
		seen[r.code] = true
		if len(r.needs) == 0 || (r.find == nil) == (r.hazard == nil) {
			t.Errorf("%s lacks its needs or exactly one detector", r.code)
		}
		for _, n := range r.needs {
			if !n.Text().IsTranslatable() {
				t.Errorf("%s needs %s, which has no name", r.code, n)
			}
		}
	}
}

// Every rule has all four texts. Only a finding has placeholders, and they are in its params.
func TestTexts(t *testing.T) {
	unresolved := regexp.MustCompile(`\{(\d+:)?[a-zA-Z]\w*[}:]`)
	for _, m := range Messages() {
		if m.Format == "" {
			t.Errorf("%s is empty", m.ID)
		}
		if name := unresolved.FindString(m.Format); name != "" {
			t.Errorf("%s uses %s, which is not in params", m.ID, name)
		}
		if strings.Contains(m.Format, "%[") && !strings.HasPrefix(m.ID, string(partFinding)) {
			t.Errorf("%s has no arguments, but uses one", m.ID)
		}
	}
}

// TestPages checks that docs/reference/failures*.md match the rule table.
func TestPages(t *testing.T) {
	for name, lang := range map[string]i18n.Language{"failures.md": i18n.English, "failures.zh.md": i18n.Chinese} {
		path := filepath.Join("..", "..", "..", "..", "docs", "reference", name)
		want := Pages(lang)
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != want {
			t.Errorf("docs/%s is out of date; run go test ./internal/engine/diagnose/rules -run TestPages -update", name)
		}
	}
}

// The list of hazards in docs/develop/pitfalls.md matches the rule table: no number is skipped, every code in
// it exists, and every hazard rule is listed.
func TestHazardTable(t *testing.T) {
	b, err := os.ReadFile(filepath.Join("..", "..", "..", "..", "docs", "develop", "pitfalls.md"))
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]bool{}
	for _, c := range Codes() {
		known[string(c)] = true
	}
	told, numbers := map[string]bool{}, 0
	_, text, _ := strings.Cut(string(b), "\n## Hazards after a restore")
	named := regexp.MustCompile("`([a-z0-9]+(?:-[a-z0-9]+)+)`")
	for line := range strings.Lines(text) {
		found := named.FindAllStringSubmatch(line, -1)
		if strings.HasPrefix(line, "| P") {
			if numbers++; !strings.HasPrefix(line, fmt.Sprintf("| P%d |", numbers)) || len(found) == 0 {
				t.Errorf("line %d of the list: %s", numbers, line)
			}
		}
		for _, f := range found {
			if told[f[1]] = true; !known[f[1]] {
				t.Errorf("the list has the unknown code %s", f[1])
			}
		}
	}
	for c := range known {
		if strings.HasPrefix(c, "hazard-") && !told[c] {
			t.Errorf("%s is not in the list", c)
		}
	}
	if numbers != 24 {
		t.Errorf("the list ends at P%d, want P24", numbers)
	}
}
