package recreate

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Unready describes those of the workloads that are not ready. It lists each collection once.
func (a *API) Unready(ctx context.Context, workloads []worklist.Ref) (problems []error, err error) {
	var collection string
	var live map[string]map[string]any
	for _, r := range slices.SortedFunc(slices.Values(workloads), Compare) {
		if r.Collection() != collection {
			collection, live = r.Collection(), map[string]map[string]any{}
			all, err := a.List(ctx, collection)
			if err != nil {
				return nil, err
			}
			for _, o := range all {
				live[edit.Text(o, "metadata", "name")] = o
			}
		}
		if why := whyUnready(Object{Ref: r, Body: live[r.Name]}); !why.IsZero() {
			problems = append(problems, i18n.Errorf("%s: %s", r, why))
		}
	}
	return problems, nil
}

func whyUnready(o Object) i18n.Text {
	count := func(path ...string) int { return intAt(o.Body, path...) }
	ready, wanted := count("status", "readyReplicas"), count("spec", "replicas")
	switch {
	case o.Body == nil:
		return i18n.Textf("it does not exist")
	case o.Is("/Pod"):
		wanted = 1
		if edit.Text(o.Body, "status", "conditions", "type=Ready", "status") == "True" || edit.Text(o.Body, "status", "phase") == "Succeeded" {
			ready = 1
		}
	case count("status", "observedGeneration") < count("metadata", "generation"):
		return i18n.Textf("its controller has not processed it")
	case o.Is("apps/DaemonSet"):
		ready, wanted = count("status", "numberReady"), count("status", "desiredNumberScheduled")
		if !isOnDelete(o.Body) {
			ready = min(ready, count("status", "updatedNumberScheduled"))
		}
	case o.Is("apps/StatefulSet") && !isOnDelete(o.Body):
		ready = min(ready, count("status", "updatedReplicas")+partitionOf(o.Body))
	case o.Is("apps/Deployment"): // the pods of the previous version do not count
		ready = max(0, ready-count("status", "replicas")+count("status", "updatedReplicas"))
	}
	if ready >= wanted {
		return i18n.Text{}
	}
	progress := i18n.Textf("%d/%d ready", ready, wanted)
	if failure := edit.Text(o.Body, "status", "conditions", "type=ReplicaFailure", "message"); failure != "" {
		return i18n.Textf("%s: %s", progress, failure)
	}
	return progress
}
