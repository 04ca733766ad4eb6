package selection

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const designPage = "../../../../docs/design/source-selection.md"

// Every function that a table in the design page names exists.
func TestDesignPageNamesExistingFunctions(t *testing.T) {
	page, err := os.ReadFile(designPage)
	if err != nil {
		t.Fatal(err)
	}
	dirs := map[string]string{"selection": ".", "rules": "../rules", "history": "../internal/history", "observe": "../../observe", "plan": "../../plan", "choice": "../../../base/choice"}
	name := regexp.MustCompile("`(?:(\\w+)\\.)?(\\w+)`")
	tables := regexp.MustCompile(`\| Function \|\n.*\n((?:\|.*\n)+)`).FindAllStringSubmatch(string(page), -1)
	if len(tables) == 0 {
		t.Fatal("no table has a Function column")
	}
	for _, table := range tables {
		for row := range strings.Lines(table[1]) {
			cells := strings.Split(row, "|")
			names := name.FindAllStringSubmatch(cells[len(cells)-2], -1)
			if len(names) == 0 {
				t.Errorf("this row names no function: %s", row)
			}
			for _, n := range names {
				if !declares(t, dirs[cmp.Or(n[1], "selection")], n[2]) {
					t.Errorf("the page names %s, which does not exist", n[0])
				}
			}
		}
	}
}

// declares reports whether the package in dir has a function or method with the given name.
func declares(t *testing.T, dir, name string) bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	declaration := regexp.MustCompile(`(?m)^func (\(.*?\) )?` + name + `\(`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if declaration.Match(source) {
			return true
		}
	}
	return false
}
