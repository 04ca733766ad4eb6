package plan

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// mayEndPods reports whether the plan installs data that is not proven to be complete.
func (p Plan) mayEndPods() bool { return p.Expect.BuiltBy != "" && !p.Loss.None() }

func (b *builder) noteUncheckedPods() {
	if b.plan.mayEndPods() && len(b.facts.Config.Kubernetes.Nodes) > 0 {
		b.plan.UncheckedPods = diagnose.WhyPodsUnchecked(b.facts, b.plan.Source)
	}
}

// WhyPodsUnknown explains why the plan may terminate pods that it does not list. It returns the zero Text
// if the list is complete.
func (p Plan) WhyPodsUnknown() i18n.Text {
	switch {
	case !p.mayEndPods():
		return i18n.Text{}
	case len(p.Config.Kubernetes.Nodes) == 0:
		return i18n.Textf("salvor.yaml lists no Kubernetes nodes")
	case p.UncheckedPods.IsZero() && p.Source.HazardsUnknown != nil: // a plan of an earlier release
		return *p.Source.HazardsUnknown
	}
	return p.UncheckedPods
}
