package recreate

import (
	"cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

const argoTrackingID = "argocd.argoproj.io/tracking-id"

// GitOpsNote returns a note if a GitOps tool manages the object. Such a tool may delete or revert the
// object unless its source repository has the same content.
func GitOpsNote(body map[string]any) (i18n.Text, bool) {
	mark := func(name string) string {
		return cmp.Or(edit.Text(body, "metadata", "annotations", name), edit.Text(body, "metadata", "labels", name))
	}
	for _, t := range []struct{ tool, mark string }{
		{"Argo CD", argoTrackingID},
		{"Argo CD", "argocd.argoproj.io/instance"},
		{"Flux", "kustomize.toolkit.fluxcd.io/name"},
		{"Flux", "helm.toolkit.fluxcd.io/name"},
		{"Fleet", "objectset.rio.cattle.io/id"},
	} {
		if by := mark(t.mark); by != "" {
			return managedNote(t.tool, by), true
		}
	}
	if app := argoAppByLabel(body); app != "" {
		return managedNote("Argo CD", app), true
	}
	return i18n.Text{}, false
}

// argoAppByLabel returns the Application of an object that Argo CD tracks only by a label, which is its
// default before 3.0. Most Helm charts set the same label, so Argo CD must also be a field manager.
func argoAppByLabel(body map[string]any) string {
	if !Wrote(body, "argocd-controller") || edit.Text(body, "metadata", "annotations", argoTrackingID) != "" {
		return ""
	}
	return edit.Text(body, "metadata", "labels", "app.kubernetes.io/instance")
}

func managedNote(tool, owner string) i18n.Text {
	return i18n.New("undelete.note.managed",
		"is managed by %s (%s), which may delete or revert it unless Git has the same content", tool, owner)
}
