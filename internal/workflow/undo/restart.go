package undo

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// tryWithRestarts tries the targets, and adds the restarts that the accepted ones call for. A restart for a revert
// that is skipped would move healthy pods to the bad values.
func (p *planner) tryWithRestarts(ctx context.Context) (Preview, error) {
	first := *p
	if err := first.try(ctx); err != nil || len(first.Objects) == 0 && !p.OnlyRestart {
		return first.Preview, err
	}
	err := p.findStale(ctx, first.Preview)
	for i := 0; i < len(p.AlsoStale) && err == nil; i++ {
		if !p.getsNewTemplate(p.AlsoStale[i]) {
			err = p.addStale(ctx, p.AlsoStale[i], p.Restart)
		}
	}
	if err != nil || len(p.restarted) == 0 {
		first.Stale, first.NotRestarted = p.Stale, p.NotRestarted
		return first.Preview, err
	}
	err = p.try(ctx)
	return p.Preview, err
}

// findStale finds the workloads that would keep the values from before the undo, and restarts them if that is wanted.
func (p *planner) findStale(ctx context.Context, tried Preview) error {
	reverted := map[string][]worklist.Ref{} // by namespace
	for _, o := range tried.Objects {
		t := o.Object
		hasNewData := slices.ContainsFunc(o.Fields, func(f changes.Field) bool { return !strings.HasPrefix(f.Path, "metadata.") })
		if isSource(t) && hasNewData {
			reverted[t.Namespace] = append(reverted[t.Namespace], t)
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(reverted)) {
		for _, kind := range []string{"DaemonSet", "Deployment", "StatefulSet"} {
			r := worklist.Ref{Group: "apps", Version: "v1", Resource: strings.ToLower(kind) + "s", Kind: kind, Namespace: namespace}
			list, err := p.api.Get(ctx, p.cfg, r.Collection())
			for _, item := range edit.List(list, "items") {
				r.Name = edit.Text(item, "metadata", "name")
				isStale := func(source worklist.Ref) bool {
					return readsAtStart(recreate.Object{Ref: r, Body: p.wantedOr(r, edit.Map(item))}, source)
				}
				staysBad := func(o Outcome) bool {
					return o.Object.Namespace == namespace && isSource(o.Object) && isStale(o.Object)
				}
				if err == nil && slices.ContainsFunc(reverted[namespace], isStale) {
					err = p.addStale(ctx, r, p.Restart && !slices.ContainsFunc(tried.Skipped, staysBad))
				}
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func isSource(r worklist.Ref) bool { return r.Is("/ConfigMap", "/Secret") }

func (p *planner) indexOf(r worklist.Ref) int {
	return slices.IndexFunc(p.targets, func(t target) bool { return t.ID() == r.ID() })
}

// wantedOr returns an object as it will be after the undo, which is live unless it is a target.
func (p *planner) wantedOr(r worklist.Ref, live map[string]any) map[string]any {
	if i := p.indexOf(r); i >= 0 {
		return p.targets[i].wanted
	}
	return live
}

func (p *planner) getsNewTemplate(r worklist.Ref) bool {
	i := p.indexOf(r)
	return i >= 0 && !reflect.DeepEqual(edit.Get(p.targets[i].live, "spec", "template"), edit.Get(p.targets[i].wanted, "spec", "template"))
}

// addStale restarts a workload even if its template is reverted too, because pods of that template may have started since.
func (p *planner) addStale(ctx context.Context, r worklist.Ref, restarts bool) error {
	if slices.Contains(p.Stale, r) {
		return nil
	}
	if p.Stale = append(p.Stale, r); !restarts {
		p.NotRestarted = append(p.NotRestarted, r)
		return nil
	}
	i := p.indexOf(r)
	if p.restarted = append(p.restarted, r); i < 0 {
		live, err := p.api.Object(ctx, p.cfg, r)
		if live == nil {
			return err
		}
		i, p.targets = len(p.targets), append(p.targets, target{Ref: r, live: live, wanted: live})
	}
	t := &p.targets[i]
	if recreate.KeepsPodsOnRestart(t.wanted, p.Wait > 0) {
		p.NotRestarted = append(p.NotRestarted, r)
	}
	restart := fielddiff.Field{To: time.Now().Format(time.RFC3339), // as kubectl rollout restart does
		Path: fielddiff.Path{{Name: "spec"}, {Name: "template"}, {Name: "metadata"}, {Name: "annotations"}, {Name: recreate.RestartedAt}}}
	t.wanted, _ = restart.Set(t.wanted)
	t.fields = changes.Differences(r, t.live, t.wanted)
	return nil
}

// readsAtStart reports whether a workload's pods get a ConfigMap or Secret only when they start: in their
// environment, through a subPath, or in an init container. The kubelet updates all other files.
func readsAtStart(workload recreate.Object, source worklist.Ref) bool {
	spec := workload.PodSpec()
	field := map[string]string{"ConfigMap": "configMap", "Secret": "secret"}[source.Kind]
	names := func(v any, path ...string) bool {
		return edit.Text(edit.Get(v, path...), "name") == source.Name || edit.Text(edit.Get(v, path...), "secretName") == source.Name
	}
	isMounted := func(mount any) bool {
		volume := edit.Get(spec, "volumes", "name="+edit.Text(mount, "name"))
		return names(volume, field) || slices.ContainsFunc(edit.List(volume, "projected", "sources"), func(s any) bool { return names(s, field) })
	}
	isKubeProxy := workload.Namespace == "kube-system" && workload.Name == "kube-proxy" // it never reads its kubeconfig again
	for _, kind := range []string{"initContainers", "containers"} {
		isFixed := func(mount any) bool {
			isCopy := edit.Get(mount, "subPath") != nil || edit.Get(mount, "subPathExpr") != nil
			return isMounted(mount) && (isCopy || kind == "initContainers" || isKubeProxy)
		}
		for _, c := range edit.List(spec, kind) {
			if slices.ContainsFunc(edit.List(c, "envFrom"), func(e any) bool { return names(e, field+"Ref") }) ||
				slices.ContainsFunc(edit.List(c, "env"), func(e any) bool { return names(e, "valueFrom", field+"KeyRef") }) ||
				slices.ContainsFunc(edit.List(c, "volumeMounts"), isFixed) {
				return true
			}
		}
	}
	return false
}
