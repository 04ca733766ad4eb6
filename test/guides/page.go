// Package guides reads the manual and runs its examples. The tests that prepare the clusters for them
// are in internal/cli, lab/e2e and test/velero.
//
// An example is a code block that follows a comment:
//
//	<!-- test: quorum-lost; exit 3; T2 D1; Next: salvor -->
//
// The comment names the situation that a test prepares, the exit code, and the stable parts of the
// output. Those must be both on the page and in the real output. The rest, such as times and warnings
// about a slow disk, is not compared. If a part starts with "^", the page omits the lines before it.
//
// A console block has one command after "$ ", and its output. An sh block is a script without output.
package guides

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Page is a Markdown file.
type Page struct{ Path, Text string }

// Pages reads README.md, CHANGELOG.md and all pages in docs. root is the repository's directory.
func Pages(t testing.TB, root string) (pages []Page) {
	t.Helper()
	for _, top := range []string{"README.md", "CHANGELOG.md", "docs"} {
		err := filepath.WalkDir(filepath.Join(root, top), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".md" {
				return err
			}
			text, err := os.ReadFile(path)
			pages = append(pages, Page{path, string(text)})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return pages
}

// block is a fenced code block.
type block struct {
	// source is the block as it is on the page, with its comment.
	source                    string
	comment, indent, language string
	// command is the whole content, unless this is a console block.
	command, output string
}

const blockPattern = "(?m)(?:^ *<!-- test: (.*) -->\n)?^( *)```(\\w*)\n((?s:.*?))^ *```$"

func (p Page) blocks() (all []block) {
	prompt := regexp.MustCompile(`^\$ ((?:.*\\\n)*.*\n)`)
	for _, m := range regexp.MustCompile(blockPattern).FindAllStringSubmatch(p.Text, -1) {
		b := block{source: m[0], comment: m[1], indent: m[2], language: m[3]}
		b.command = strings.ReplaceAll("\n"+m[4], "\n"+b.indent, "\n")[1:]
		if first := prompt.FindStringSubmatch(b.command); first != nil {
			b.command, b.output = first[1], b.command[len(first[0]):]
		}
		all = append(all, b)
	}
	return all
}

func (b block) situation() string {
	name, _, _ := strings.Cut(b.comment, ";")
	return name
}

// withOutput returns the source of a console block that shows another output.
func (b block) withOutput(output string) string {
	lines := strings.Split("<!-- test: "+b.comment+" -->\n```console\n$ "+strings.TrimSpace(b.command+output)+"\n```", "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRight(b.indent+line, " ")
	}
	return strings.Join(lines, "\n")
}

// prose returns the page without its code blocks.
func (p Page) prose() string { return regexp.MustCompile(blockPattern).ReplaceAllString(p.Text, "") }

// Commands returns the arguments of each salvor command in the page's code spans and blocks.
func (p Page) Commands() (all []string) {
	var code []string
	for _, span := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(p.prose(), -1) {
		code = append(code, unwrap(span[1]))
	}
	laterPrompt := regexp.MustCompile(`(?m)^\$ .*`)
	for _, b := range p.blocks() {
		code = append(code, strings.ReplaceAll(b.command, "\\\n", ""))
		code = append(code, laterPrompt.FindAllString(strings.ReplaceAll(b.output, "\\\n", ""), -1)...)
	}
	invocation := regexp.MustCompile(`(?m)(?:^ *|[$&|;] |sudo |cmd/|-- /)salvor +((?:"[^"\n]*"|'[^'\n]*'|[^>|&;#\\\n])*)`)
	for _, m := range invocation.FindAllStringSubmatch(strings.Join(code, "\n"), -1) {
		all = append(all, m[1])
	}
	return all
}

func unwrap(text string) string { return strings.Join(strings.Fields(text), " ") }
