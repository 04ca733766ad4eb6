package table

import (
	"cmp"
	"fmt"

	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func flowcontrol() map[string]Kind {
	queuing := flowcontrolv1.QueuingConfiguration{}
	return map[string]Kind{
		"FlowSchema": flowSchemas(),
		"PriorityLevelConfiguration": kind(func(o *flowcontrolv1.PriorityLevelConfiguration, now clock) []any {
			shares, queues, hand, length := any("<none>"), any("<none>"), any("<none>"), any("<none>")
			if l := o.Spec.Limited; l != nil {
				shares = int64(deref(l.NominalConcurrencyShares, 30)) // the API's default
				if q := l.LimitResponse.Queuing; q != nil {
					queues, hand, length = int64(q.Queues), int64(q.HandSize), int64(q.QueueLengthLimit)
				}
			}
			return []any{o.Name, string(o.Spec.Type), shares, queues, hand, length, now.age(o.ObjectMeta)}
		}, name(), text("Type", doc(flowcontrolv1.PriorityLevelConfigurationSpec{}, "type")),
			text("NominalConcurrencyShares", doc(flowcontrolv1.LimitedPriorityLevelConfiguration{}, "nominalConcurrencyShares")),
			text("Queues", doc(queuing, "queues")), text("HandSize", doc(queuing, "handSize")), text("QueueLengthLimit", doc(queuing, "queueLengthLimit")), age()),
	}
}

// flowSchemas sorts the rows in matching order.
func flowSchemas() Kind {
	spec := flowcontrolv1.FlowSchemaSpec{}
	k := kind(func(o *flowcontrolv1.FlowSchema, now clock) []any {
		method, dangling := "<none>", "?"
		if m := o.Spec.DistinguisherMethod; m != nil {
			method = string(m.Type)
		}
		for _, c := range o.Status.Conditions {
			if c.Type == flowcontrolv1.FlowSchemaConditionDangling {
				dangling = string(c.Status)
			}
		}
		return []any{o.Name, o.Spec.PriorityLevelConfiguration.Name, int64(o.Spec.MatchingPrecedence), method, now.age(o.ObjectMeta), dangling}
	}, name(), text("PriorityLevel", doc(flowcontrolv1.PriorityLevelConfigurationReference{}, "name")),
		text("MatchingPrecedence", doc(spec, "matchingPrecedence")), text("DistinguisherMethod", doc(spec, "distinguisherMethod")), age(),
		text("MissingPL", "references a broken or non-existent PriorityLevelConfiguration"))
	k.order = func(a, b metav1.TableRow) int {
		first, _ := a.Cells[2].(int64)
		second, _ := b.Cells[2].(int64)
		return cmp.Or(cmp.Compare(first, second), cmp.Compare(fmt.Sprint(a.Cells[0]), fmt.Sprint(b.Cells[0])))
	}
	return k
}
