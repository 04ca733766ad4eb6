package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// TaskUndelete recreates deleted Kubernetes objects.
const TaskUndelete Task = "undelete"

// FieldManager returns the field manager name under which a case writes objects. It identifies the
// objects that the case created.
func FieldManager(caseName string) string { return "salvor-" + caseName }

// Undelete returns a plan that recreates objects, in the given order, through the API server on host.
// Their contents must be copied to that host first. omitted lists the requested objects that cannot
// be restored.
func Undelete(cfg cluster.Config, host string, objects []recreate.Item, caseName string, omitted ...string) (Plan, error) {
	if len(objects) == 0 {
		return Compose(TaskUndelete, cfg, caseName, nil)
	}
	h, _ := cfg.Host(host)
	a := action.MakeObjects{Work: recreate.Work{Objects: objects, From: FetchedDir(h, caseName),
		Aside: replacedDir(h, caseName), Manager: FieldManager(caseName)}}
	return Compose(TaskUndelete, cfg, caseName, []Step{step(host, host, a)}, omittedWarnings(omitted)...)
}

// UndeleteList is like Undelete, for objects whose list is copied to the host with their contents.
func UndeleteList(cfg cluster.Config, host string, list recreate.List, caseName string, omitted ...string) (Plan, error) {
	h, _ := cfg.Host(host)
	work := recreate.ListedWork{List: list, From: FetchedDir(h, caseName), Aside: replacedDir(h, caseName), Manager: FieldManager(caseName)}
	return Compose(TaskUndelete, cfg, caseName, []Step{step(host, host, action.MakeListedObjects{ListedWork: work})}, omittedWarnings(omitted)...)
}

func omittedWarnings(omitted []string) []i18n.Text {
	const shown = 20
	if len(omitted) == 0 {
		return nil
	}
	names := strings.Join(omitted[:min(len(omitted), shown)], ", ")
	if len(omitted) > shown {
		names += ", …"
	}
	return []i18n.Text{omitsObjects.text(len(omitted), names)}
}

// operatorWarnings lists the kinds of custom resources that steps delete, because Salvor cannot
// control how their operators react.
func operatorWarnings(steps []Step) []i18n.Text {
	var kinds []string
	for _, s := range steps {
		switch a := s.Action.(type) {
		case action.TakeObjectsBack:
			kinds = append(kinds, recreate.CustomKinds(a.Objects)...)
		case action.RemoveListedObjects:
			kinds = append(kinds, a.List.CustomKinds...)
		}
	}
	if len(kinds) == 0 {
		return nil
	}
	slices.Sort(kinds)
	return []i18n.Text{upsetsOperators.text(strings.Join(slices.Compact(kinds), ", "))}
}
