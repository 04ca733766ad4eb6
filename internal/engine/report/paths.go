package report

import (
	"path"
	"regexp"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Paths shortens the paths in the steps of a plan to what tells them apart. The whole ones
// are in the case folder.
type Paths struct {
	// Below is a long folder that all of them lie in, written as "…"; empty without one.
	Below string
	// name is that of the case, of which only the end is written.
	name string
}

// longFolder is the length from which a folder that all paths share is left out.
const longFolder = 20

// PathsOf finds out what the paths of a plan have in common.
func PathsOf(p plan.Plan) Paths {
	out := Paths{name: p.Case}
	if p.Undoes != "" {
		out.name = p.Undoes
	}
	absolute := regexp.MustCompile(`(?:^|[\s(])(/[^\s,;:)]+)`)
	first := true
	for _, s := range p.Steps {
		for _, m := range absolute.FindAllStringSubmatch(s.Action.Text().In(i18n.English), -1) {
			folder := path.Dir(m[1])
			if first {
				out.Below, first = folder, false
			}
			for out.Below != "/" && folder != out.Below && !strings.HasPrefix(folder, out.Below+"/") {
				out.Below = path.Dir(out.Below)
			}
		}
	}
	if len(out.Below) < longFolder {
		out.Below = ""
	}
	return out
}

// Short shortens the paths in a sentence.
func (p Paths) Short(text string) string {
	if p.Below != "" {
		text = strings.ReplaceAll(text, p.Below+"/", "…/")
	}
	if i := strings.LastIndexByte(p.name, '-'); i > 0 {
		text = strings.ReplaceAll(text, p.name, "…"+p.name[i+1:])
	}
	return text
}
