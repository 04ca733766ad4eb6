package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const root = "../.."

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// anchorsOf returns the anchors that GitHub gives a page.
func anchorsOf(p Page) map[string]bool {
	all := map[string]bool{}
	punctuation := regexp.MustCompile(`[^\pL\pN _-]`)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)|<a (?:id|name)="(.*?)"`).FindAllStringSubmatch(p.prose(), -1) {
		base := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") + m[2]
		name := base
		for n := 1; all[name]; n++ {
			name = base + "-" + strconv.Itoa(n)
		}
		all[name] = true
	}
	return all
}

func TestLinksResolve(t *testing.T) {
	link := regexp.MustCompile(`(?:\]\(|src=")([^:#)"\s]*)(?:#([^)\s]+))?[)"]`)
	anchors := map[string]map[string]bool{}
	for _, p := range Pages(t, root) {
		for _, m := range link.FindAllStringSubmatch(p.prose(), -1) {
			path, anchor := p.Path, m[2]
			if m[1] != "" {
				path = filepath.Join(filepath.Dir(path), m[1])
			}
			if _, err := os.Stat(path); err != nil {
				t.Errorf("%s: %v", p.Path, err)
				continue
			}
			if anchor != "" && anchors[path] == nil {
				anchors[path] = anchorsOf(Page{Text: read(t, path)})
			}
			if anchor != "" && !anchors[path][anchor] {
				t.Errorf("%s: %s has no anchor #%s", p.Path, path, anchor)
			}
		}
	}
}

func TestEveryExampleIsRun(t *testing.T) {
	var tests string
	for _, dir := range []string{"internal/cli", "lab/e2e", "test/velero"} {
		files, _ := filepath.Glob(filepath.Join(root, dir, "*_test.go"))
		for _, file := range files {
			tests += read(t, file)
		}
	}
	for _, p := range Pages(t, root) {
		isGuide := strings.Contains(p.Path, "/guides/") || strings.Contains(p.Path, "/zh/")
		for _, b := range p.blocks() {
			isExample := b.comment != "" || isGuide && b.language == "console"
			if isExample && !strings.Contains(tests, `.Run(t, "`+b.situation()+`")`) {
				t.Errorf("%s: no test prepares the situation %q for %s", p.Path, b.situation(), b.command)
			}
		}
	}
}

func TestCommands(t *testing.T) {
	p := Page{Text: "Run `salvor a\n--b`, not `salvor.yaml`.\n```\nsalvor c 'x&y' && salvor d \\\n-e # f\n```\n```console\n$ salvor g\nsalvor output\n```\n"}
	if diff := cmp.Diff([]string{"a --b", "c 'x&y' ", "d -e ", "g"}, p.Commands()); diff != "" {
		t.Error(diff)
	}
}

func TestStaleExampleFailsUntilUpdated(t *testing.T) {
	const head = "  <!-- test: s; exit 3; ^new -->\n  ```console\n  $ salvor\n"
	p := Page{filepath.Join(t.TempDir(), "page.md"), head + "  old\n  ```\n"}
	for _, step := range []struct {
		name           string
		got            result
		update, passes bool
	}{
		{"stale page", result{3, "new"}, false, false},
		{"update", result{3, "progress\nnew 1s\n"}, true, true},
		{"other duration", result{3, "new 2s"}, false, true},
		{"other text", result{3, "other"}, false, false},
		{"other exit code", result{0, "new"}, true, false},
	} {
		if err := (Shell{Update: step.update}).check(&p, p.blocks()[0], step.got); (err == nil) != step.passes {
			t.Errorf("%s: got error %v, want it to pass: %v", step.name, err, step.passes)
		}
	}
	if diff := cmp.Diff(head+"  …\n  new 1s\n  ```\n", read(t, p.Path)); diff != "" {
		t.Error(diff)
	}
}
