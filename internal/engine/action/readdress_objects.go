package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindReaddressObjects is the Kind of ReaddressObjects.
const KindReaddressObjects Kind = "readdress-objects"

// ReaddressObjects writes the new addresses into the ConfigMaps kubeadm-config, kube-proxy and
// cluster-info, and deletes the kube-proxy pods that use an old one.
type ReaddressObjects struct {
	Moves cluster.Moves `json:"moves"`
}

// Kind implements Action.
func (ReaddressObjects) Kind() Kind { return KindReaddressObjects }

// Risk implements Action.
func (ReaddressObjects) Risk() Risk { return RiskLow }

// Traits implements Action.
func (ReaddressObjects) Traits() Traits {
	return Traits{Queries: cluster.RoleAPIServer, Optional: AlwaysOptional, NonAtomic: true}
}

// Text implements Action.
func (a ReaddressObjects) Text() i18n.Text {
	return i18n.New("action.readdress-objects",
		"Apply %s to the ConfigMaps kubeadm-config, kube-proxy and cluster-info, and restart the affected kube-proxy pods", a.Moves)
}

func (a ReaddressObjects) adapt(host string, l Remaining) (Action, string) {
	return a, l.apiHost(host)
}
