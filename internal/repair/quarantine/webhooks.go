package quarantine

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// IgnoreWebhooks returns the edits that make a running cluster ignore the failures of some webhooks,
// until the wave Webhooks is lifted.
func IgnoreWebhooks(hooks []cluster.Webhook, now time.Time) []edit.Edit {
	fields := map[string][]edit.Field{}
	for _, w := range hooks {
		fields[w.Object] = append(fields[w.Object], edit.Set("Fail", "Ignore", "webhooks", "name="+w.Name, "failurePolicy"))
	}
	p := &proposer{Present: Present{Now: now}, marked: map[edit.Ref]bool{}}
	for _, object := range slices.Sorted(maps.Keys(fields)) {
		kind, name, _ := strings.Cut(object, "/")
		ref := edit.Ref{Group: "admissionregistration.k8s.io", Resource: strings.ToLower(kind) + "s", Name: name}
		p.change(Webhooks, ref, whyEditWebhook(), fields[object]...)
	}
	return p.Edits
}
