package plan

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// TaskUndelete makes deleted Kubernetes objects again.
const TaskUndelete Task = "undelete"

// Manager is the name in which a case writes objects: by it an API server tells which it
// has made.
func Manager(caseName string) string { return "salvor-" + caseName }

// Undelete makes the plan that makes objects again, through the API server of a host. They
// are in the order in which that is done, and their contents are brought there for it.
// omitted are the requested objects that cannot be restored.
func Undelete(cfg cluster.Config, host string, objects []recreate.Item, caseName string, omitted ...string) (Plan, error) {
	if len(objects) == 0 {
		return Compose(TaskUndelete, cfg, caseName, nil)
	}
	h, _ := cfg.Host(host)
	a := action.MakeObjects{Work: recreate.Work{Objects: objects, From: BroughtTo(h, caseName),
		Aside: filepath.Join(h.State(), "replaced", caseName), Manager: Manager(caseName)}}
	return Compose(TaskUndelete, cfg, caseName, []Step{{ID: StepID(string(a.Kind()) + "@" + host), Host: host, Action: a}}, omittedWarnings(omitted)...)
}

const omittedKey = "undelete.warning.omitted"

func omittedWarnings(omitted []string) []i18n.Text {
	const shown = 20
	if len(omitted) == 0 {
		return nil
	}
	names := strings.Join(omitted[:min(len(omitted), shown)], ", ")
	if len(omitted) > shown {
		names += ", …"
	}
	return []i18n.Text{i18n.New(omittedKey, len(omitted), names)}
}

// Omitted returns the warning that lists what was requested but is not in the plan. A plan
// that has one is never reported as a full success.
func (p Plan) Omitted() (warning i18n.Text, found bool) {
	i := slices.IndexFunc(p.Warnings, func(t i18n.Text) bool { return t.Key == omittedKey })
	if i < 0 {
		return i18n.Text{}, false
	}
	return p.Warnings[i], true
}

// operatorWarnings names the kinds of custom resources that steps remove: what their
// operators do then, nobody here can hold back.
func operatorWarnings(steps []Step) []i18n.Text {
	var kinds []string
	for _, s := range steps {
		back, _ := s.Action.(action.TakeObjectsBack)
		for _, o := range back.Objects {
			if o.Change == recreate.Created && o.Custom() {
				kinds = append(kinds, o.Kind+"."+o.Group)
			}
		}
	}
	if len(kinds) == 0 {
		return nil
	}
	slices.Sort(kinds)
	return []i18n.Text{i18n.New("undelete.warning.operators", strings.Join(slices.Compact(kinds), ", "))}
}
