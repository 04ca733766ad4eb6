package upgrade

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Skew describes each violation of Kubernetes' version skew policy.
func (all Nodes) Skew() (found []i18n.Text) {
	apis := all.Of(apiServer)
	if len(apis) == 0 {
		return nil
	}
	oldest, newest := apis[0], Newest(apis)
	if minor(newest)-minor(oldest) > 1 {
		found = append(found, i18n.Textf("the API servers (%s and %s) are more than one minor version apart", oldest, newest))
	}
	if names := all.KubeletsNewerThan(oldest); len(names) > 0 {
		found = append(found, i18n.Textf("the kubelet on %s is newer than an API server (%s)", strings.Join(names, ", "), oldest))
	}
	if names := all.where(func(n Node) bool { return isTooOld(n.Versions[Kubelet], newest) }); len(names) > 0 {
		found = append(found, i18n.Textf("the kubelet on %s is too old for an API server (%s)", strings.Join(names, ", "), newest))
	}
	for _, p := range []string{controllerManager, scheduler} {
		names := all.where(func(n Node) bool { // each uses the API server of its own node
			own, api := minor(n.Versions[p]), minor(n.Versions[apiServer])
			return own > 0 && api > 0 && (own > api || own < api-1)
		})
		if len(names) > 0 {
			found = append(found, i18n.Textf("%s on %s is newer than its API server, or more than one minor version older", p, strings.Join(names, ", ")))
		}
	}
	return found
}

// isTooOld reports whether a kubelet is more than three minor versions behind an API server, or two before 1.25.
func isTooOld(kubelet, api string) bool {
	allowed := 3
	if minor(kubelet) < 25 {
		allowed = 2
	}
	return kubelet != "" && minor(api)-minor(kubelet) > allowed
}
