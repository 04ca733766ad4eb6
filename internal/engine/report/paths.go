package report

import (
	"path"
	"regexp"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Paths abbreviates the paths in a plan's steps by omitting the parts they share. The full paths
// are in the case directory.
type Paths struct {
	// Below is a long directory that contains all the paths, and is shown as "…". It may be empty.
	Below string
	// name is the case's name, of which only the suffix is shown.
	name string
}

// minSharedDirLength is the length from which a shared directory is abbreviated.
const minSharedDirLength = 20

// PathsOf finds the parts that the paths in a plan have in common.
func PathsOf(p plan.Plan) Paths {
	out := Paths{name: p.Case}
	if p.Undoes != "" {
		out.name = p.Undoes
	}
	absolute := regexp.MustCompile(`(?:^|[\s(])(/[^\s,;:)]+)`)
	first := true
	for _, s := range p.Steps {
		for _, m := range absolute.FindAllStringSubmatch(strings.Join(StepText(s.Action).Args, " "), -1) {
			dir := path.Dir(m[1])
			if first {
				out.Below, first = dir, false
			}
			for out.Below != "/" && dir != out.Below && !strings.HasPrefix(dir, out.Below+"/") {
				out.Below = path.Dir(out.Below)
			}
		}
	}
	if len(out.Below) < minSharedDirLength {
		out.Below = ""
	}
	return out
}

// Short abbreviates the paths in text.
func (p Paths) Short(text string) string {
	if p.Below != "" {
		text = strings.ReplaceAll(text, p.Below+"/", "…/")
	}
	if i := strings.LastIndexByte(p.name, '-'); i > 0 {
		text = strings.ReplaceAll(text, p.name, "…"+p.name[i+1:])
	}
	return text
}
