package recreate

import (
	"slices"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

// GrantsOnlyTo reports whether all subjects of a binding are service accounts in the namespaces. Such
// a binding belongs to them, even if it is cluster-scoped.
func GrantsOnlyTo(binding Object, namespaces ...string) bool {
	all := edit.List(binding.Body, "subjects")
	return len(all) > 0 && !slices.ContainsFunc(all, func(s any) bool {
		return edit.Text(s, "kind") != "ServiceAccount" || !slices.Contains(namespaces, edit.Text(s, "namespace"))
	})
}
