package cli

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/help"
)

// TestOneSpellingOfEachCommand checks that the manual, the help and the messages name each command
// as --help lists it, and not by its short form. The PO files list every message.
func TestOneSpellingOfEachCommand(t *testing.T) {
	fullForms := map[string]string{}
	for _, c := range listedBelow(commandTree()) {
		if short := help.ShortPath(c); short != c.CommandPath() {
			fullForms[short] = c.CommandPath()
		}
	}
	command := regexp.MustCompile(`salvor [a-z-]+`)
	exempt := regexp.MustCompile(strings.Join([]string{
		`Short form:\n.*`, `.*short form.*`,
		"(?m)^\\| \\[`salvor .*",               // the index of the command reference
		`(?m)^\[salvor .*`,                     // a section of examples.txt
		`salvor version mismatch`,              // not a command
		`held by Salvor since.*`,               // the message of an installed policy
		`without these webhooks' checks.*\n.*`, // a key that plan IDs depend on
	}, "|"))
	repository := os.DirFS("../..")
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "internal/base/i18n/zh/*.po", "internal/cli/help/*.txt"} {
		paths, _ := fs.Glob(repository, pattern)
		if len(paths) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, path := range paths {
			if filepath.Base(path) == "retired.po" { // the messages of earlier versions
				continue
			}
			text, err := fs.ReadFile(repository, path)
			check(t, err)
			for _, used := range command.FindAllString(exempt.ReplaceAllString(string(text), ""), -1) {
				if full, isShort := fullForms[used]; isShort {
					t.Errorf("%s: write %q instead of %q", path, full, used)
				}
			}
		}
	}
}

func TestUnknownCommandSuggestsAnotherGroup(t *testing.T) {
	if r := runInProcess(t, "vault", "timeline"); !strings.Contains(r.err, "salvor backup timeline") {
		t.Errorf("got %q, want a suggestion of salvor backup timeline", r.err)
	}
}
