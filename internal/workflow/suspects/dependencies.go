package suspects

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/workloads"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

const (
	rbacGroup      = "rbac.authorization.k8s.io"
	apiServiceKind = "apiregistration.k8s.io/APIService"
)

// dependencies are the objects that a link depends on. They include those that it depended on before a change.
type dependencies struct {
	// users has an entry for each object, with the workloads that read it or are subject to it.
	users map[worklist.Need][]worklist.Ref
	// rejects has the objects that do harm by existing, such as those that keep the workloads from creating pods.
	rejects map[worklist.Need]bool
	// backends has the workloads that the link's Services select or have selected.
	backends map[worklist.Need]bool
	// workloads provide the link, and bystanders are the other changed objects that can affect them.
	workloads  []worklist.Ref
	bystanders map[worklist.Need]bool
	// worked is when the link is last known to have worked, and podsStarted when its backends' pods had been started then.
	worked, podsStarted time.Time
	// onlyMissing is true if the link is broken because the objects do not exist.
	onlyMissing bool
	// errors are what the link and its pods report.
	errors []string
}

// finder follows the references from a link to its dependencies.
type finder struct {
	dependencies
	// former has the versions of the objects before and after each change.
	former []recreate.Object
	// list returns the live objects of a collection. After a failure it returns none.
	list func(worklist.Ref) []recreate.Object
	err  error
}

// newFinder returns a finder that has the dependencies of the link in a question.
func newFinder(ctx context.Context, cfg cluster.Config, api *rpc.Host, q Question, all []changes.Change) *finder {
	f := &finder{dependencies: dependencies{users: map[worklist.Need][]worklist.Ref{}, rejects: map[worklist.Need]bool{}, backends: map[worklist.Need]bool{},
		worked: q.lastWorked(), errors: []string{q.Link.Why.String()}}}
	for _, c := range all {
		f.former = append(f.former, c.Versions()...)
	}
	lists := map[worklist.Ref][]recreate.Object{}
	f.list = func(r worklist.Ref) []recreate.Object {
		if _, known := lists[r]; !known && f.err == nil {
			lists[r], f.err = listObjects(ctx, cfg, api, r)
		}
		return lists[r]
	}
	if len(all) > 0 {
		f.addLink(q)
	}
	if q.Link.Name != cluster.LinkDiscovery { // an aggregated API is not worth a guess
		f.addBystanders(all)
	}
	return f
}

// listObjects returns a collection, or the object that r names.
func listObjects(ctx context.Context, cfg cluster.Config, api *rpc.Host, r worklist.Ref) (all []recreate.Object, err error) {
	path := r.Collection()
	if r.Name != "" {
		path += "?fieldSelector=metadata.name%3D" + r.Name
	} else if r.Kind == "Event" {
		path += "?fieldSelector=reason%3DFailedCreate"
	}
	list, err := api.Get(ctx, cfg, path)
	for _, item := range edit.List(list, "items") {
		r.Namespace, r.Name = edit.Text(item, "metadata", "namespace"), edit.Text(item, "metadata", "name")
		all = append(all, recreate.Object{Ref: r, Body: edit.Map(item)})
	}
	return all, err
}

func collection(group, kind, namespace string) worklist.Ref {
	return worklist.Ref{Group: group, Version: "v1", Resource: strings.ToLower(kind) + "s", Kind: kind, Namespace: namespace}
}

// versions returns the live and the former versions of the objects in a collection, or of the one that r names.
func (f *finder) versions(r worklist.Ref) []recreate.Object {
	return slices.Concat(f.list(r), f.formerOf(r))
}

func (f *finder) formerOf(r worklist.Ref) (all []recreate.Object) {
	for _, o := range f.former {
		if o.Group == r.Group && o.Kind == r.Kind && cmp.Or(r.Namespace, o.Namespace) == o.Namespace && cmp.Or(r.Name, o.Name) == o.Name {
			all = append(all, o)
		}
	}
	return all
}

func (f *finder) add(n worklist.Need, users ...worklist.Ref) {
	f.users[n] = append(f.users[n], users...)
}

func (f *finder) addLink(q Question) {
	for _, h := range q.Facts.Hosts {
		for _, p := range h.Node.Objects.Value.Workloads.Value.AddOns {
			f.errors = append(f.errors, p.Error)
		}
	}
	switch name := q.Link.Name; {
	case q.Link.InAPI:
		f.addLostBindings(q.Facts)
	case name == cluster.LinkControllers:
		f.addPermissions(worklist.Need{Kind: "User", Name: "system:kube-controller-manager"})
		f.addPermissions(worklist.Need{Kind: "User", Name: "system:kube-scheduler"})
	case name == cluster.LinkDNS:
		f.podsStarted = q.lastNoted(cluster.DNSPodsStarted)
		f.addDNS(q.Facts)
	case name == cluster.LinkDiscovery:
		f.addAggregatedAPIs(q.Facts)
	case !f.addDaemons(name) && name == cluster.LinkServices: // some network plugins replace the proxy
		f.addDaemons(cluster.LinkPodNetwork)
	}
}

func (f *finder) addLostBindings(facts cluster.Facts) {
	f.onlyMissing = true
	for _, h := range facts.Hosts {
		lost := h.Node.Objects.Value.LostBindings.Value
		if h.Node.Client.Value.Unbound {
			lost = append(slices.Clip(lost), cluster.AdminsBinding())
		}
		for _, b := range lost {
			f.add(worklist.Need{Group: rbacGroup, Kind: "ClusterRoleBinding", Name: b.Name})
		}
	}
}

// addDaemons adds the DaemonSets that provide a link, and reports whether one exists. While one does, another that
// was deleted has probably been replaced by it.
func (f *finder) addDaemons(link cluster.LinkName) (exists bool) {
	sets := collection("apps", "DaemonSet", "")
	isLive := func(o recreate.Object) bool {
		return slices.ContainsFunc(f.list(sets), func(live recreate.Object) bool { return live.ID() == o.ID() })
	}
	providers := slices.DeleteFunc(f.versions(sets), func(o recreate.Object) bool { return workloads.LinkOf(o.PodSpec()) != link })
	exists = slices.ContainsFunc(providers, isLive)
	for _, o := range providers {
		if !exists || isLive(o) {
			f.addWorkload(o.Ref)
		}
	}
	return exists
}

func (f *finder) addDNS(facts cluster.Facts) {
	for _, h := range facts.Hosts {
		w := h.Node.Objects.Value.Workloads.Value
		if namespace, name, found := strings.Cut(w.DNSService, "/"); found {
			f.addService(namespace, name)
		}
		if len(w.DNSPods.Value) > 0 { // the proxy may still send the queries to earlier pods
			for _, o := range f.list(collection("apps", "DaemonSet", "")) {
				if workloads.LinkOf(o.PodSpec()) == cluster.LinkServices {
					f.addWorkload(o.Ref)
				}
			}
		}
		for _, s := range f.formerOf(collection("", "Service", "")) {
			if w.DNS.Address != "" && edit.Text(s.Body, "spec", "clusterIP") == w.DNS.Address {
				f.addService(s.Namespace, s.Name)
			}
		}
	}
}

func (f *finder) addAggregatedAPIs(facts cluster.Facts) {
	var failures []time.Time
	for _, h := range facts.Hosts {
		for _, unavailable := range h.Node.Objects.Value.Unavailable.Value.First {
			r := collection("apiregistration.k8s.io", "APIService", "")
			r.Name, _, _ = strings.Cut(unavailable, ":")
			f.add(r.ID())
			for _, o := range f.versions(r) {
				f.addService(edit.Text(o.Body, "spec", "service", "namespace"), edit.Text(o.Body, "spec", "service", "name"))
			}
			for _, o := range f.list(r) {
				failures = append(failures, f.judgeAPIService(o, facts.At))
			}
		}
	}
	if len(failures) > 0 {
		f.worked = later(f.worked, slices.MinFunc(failures, time.Time.Compare))
	}
}

// backendStartTime is how long the pods of a new aggregated API may need to serve it.
const backendStartTime = 5 * time.Minute

// judgeAPIService returns since when an APIService has failed. It blames one that has had time, and has never been available.
func (f *finder) judgeAPIService(o recreate.Object, now time.Time) (failsSince time.Time) {
	created, failsSince := timeOf(o.Body, "metadata", "creationTimestamp"), timeOf(o.Body, "status", "conditions", "type=Available", "lastTransitionTime")
	startTime := backendStartTime
	if len(f.backends) == 0 {
		startTime = effectTime
	}
	f.rejects[o.ID()] = failsSince.Sub(created) <= effectTime && now.Sub(created) > startTime
	return failsSince
}

// addService adds a Service, and the workloads that it selects or has selected.
func (f *finder) addService(namespace, name string) {
	r := collection("", "Service", namespace)
	r.Name = name
	if _, isAdded := f.users[r.ID()]; isAdded || name == "" {
		return
	}
	f.add(r.ID())
	for _, kind := range []string{"DaemonSet", "Deployment", "StatefulSet"} {
		for _, w := range f.versions(collection("apps", kind, namespace)) {
			if slices.ContainsFunc(f.versions(r), func(service recreate.Object) bool { return selects(service, w) }) {
				f.backends[w.ID()] = true
				f.addWorkload(w.Ref)
			}
		}
	}
}

func selects(service, workload recreate.Object) bool {
	return hasLabels(edit.Map(workload.Body, "spec", "template"), edit.Map(service.Body, "spec", "selector"))
}

func hasLabels(pod, selector map[string]any) bool {
	for key := range selector {
		if edit.Text(pod, "metadata", "labels", key) != edit.Text(selector, key) {
			return false
		}
	}
	return len(selector) > 0
}

// addWorkload adds a workload, what its pods refer to, their permissions, and what rejects them.
func (f *finder) addWorkload(r worklist.Ref) {
	if _, isAdded := f.users[r.ID()]; isAdded {
		return
	}
	f.add(r.ID())
	f.workloads = append(f.workloads, r)
	for _, o := range f.versions(r) {
		for _, n := range recreate.Needs(o) {
			f.add(n.Need, r)
		}
		account := worklist.Need{Kind: "ServiceAccount", Namespace: r.Namespace, Name: cmp.Or(edit.Text(o.PodSpec(), "serviceAccountName"), "default")}
		f.add(account, r)
		f.addPermissions(account, r)
	}
	if slices.ContainsFunc(f.podsOf(r), awaitsScheduler) { // a scheduler without permissions still renews its lease
		f.addPermissions(worklist.Need{Kind: "User", Name: "system:kube-scheduler"}, r)
	}
	events := f.list(collection("", "Event", r.Namespace))
	for _, e := range events {
		if w, isCurrent := rejectedWorkload(e, time.Now()); isCurrent && w.ID() == r.ID() {
			f.addRejecting(r, edit.Text(e.Body, "message"), events)
		}
	}
}

// awaitsScheduler reports whether the scheduler has neither placed a pod nor said why it cannot.
func awaitsScheduler(pod recreate.Object) bool {
	return edit.Text(pod.Body, "spec", "nodeName") == "" && edit.Get(pod.Body, "status", "conditions", "type=PodScheduled") == nil
}

// eventRepeats is more than the longest pause of a controller between two attempts to create a pod.
const eventRepeats = 20 * time.Minute

// rejectedWorkload returns the workload that an Event is about, and reports whether it may still be unable to create a pod.
func rejectedWorkload(event recreate.Object, now time.Time) (w worklist.Ref, isCurrent bool) {
	kind, name := edit.Text(event.Body, "involvedObject", "kind"), edit.Text(event.Body, "involvedObject", "name")
	if kind == "ReplicaSet" { // it is named after its Deployment and a hash
		kind, name = "Deployment", name[:max(0, strings.LastIndex(name, "-"))]
	}
	w = collection("apps", kind, event.Namespace)
	w.Name = name
	return w, now.Sub(timeOf(event.Body, "lastTimestamp")) < eventRepeats
}

// timeOf returns the zero time for a field that is absent.
func timeOf(v any, path ...string) time.Time {
	at, _ := time.Parse(time.RFC3339, edit.Text(v, path...))
	return at
}

// addPermissions adds the bindings of a user or a service account, and their roles.
func (f *finder) addPermissions(subject worklist.Need, users ...worklist.Ref) {
	hasChangedRole := slices.ContainsFunc(f.former, func(o recreate.Object) bool { return o.Group == rbacGroup && strings.HasSuffix(o.Kind, "Role") })
	for _, r := range []worklist.Ref{collection(rbacGroup, "ClusterRoleBinding", ""), collection(rbacGroup, "RoleBinding", cmp.Or(subject.Namespace, "kube-system"))} {
		bindings := f.formerOf(r)
		if hasChangedRole { // otherwise the unchanged bindings lead to no change
			bindings = f.versions(r)
		}
		for _, b := range bindings {
			if !binds(b, subject) {
				continue
			}
			role := worklist.Need{Group: rbacGroup, Kind: edit.Text(b.Body, "roleRef", "kind"), Name: edit.Text(b.Body, "roleRef", "name")}
			if role.Kind == "Role" {
				role.Namespace = b.Namespace
			}
			f.add(b.ID(), users...)
			f.add(role, users...)
		}
	}
}

func binds(binding recreate.Object, subject worklist.Need) bool {
	return slices.ContainsFunc(edit.List(binding.Body, "subjects"), func(s any) bool {
		inNamespace := subject.Namespace == "" || cmp.Or(edit.Text(s, "namespace"), binding.Namespace) == subject.Namespace
		return edit.Text(s, "kind") == subject.Kind && edit.Text(s, "name") == subject.Name && inNamespace
	})
}

// addRejecting adds the changed objects that a controller's failure to create a pod points at. Their users are all
// the add-ons that they reject, because a controller tries again only after minutes unless its workload is restarted.
func (f *finder) addRejecting(workload worklist.Ref, message string, events []recreate.Object) {
	f.errors = append(f.errors, message)
	for _, o := range f.former {
		if !isNamedBy(o, workload.Namespace, message) {
			continue
		}
		f.add(o.ID(), workload)
		f.rejects[o.ID()] = true
		for _, e := range events {
			other, isCurrent := rejectedWorkload(e, time.Now())
			if isCurrent && other.Is("apps/DaemonSet", "apps/Deployment") && isNamedBy(o, workload.Namespace, edit.Text(e.Body, "message")) {
				f.add(o.ID(), other)
			}
		}
	}
}

// isNamedBy reports whether an object is the reason for the rejection of a pod in a namespace. The messages are those of
// the admission plugins in k8s.io/apiserver and k8s.io/kubernetes/plugin/pkg/admission.
func isNamedBy(o recreate.Object, namespace, message string) bool {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(message, part) })
	}
	switch {
	case o.IsAdmission():
		return has("'"+o.Name+"'") || slices.ContainsFunc(edit.List(o.Body, "webhooks"), func(w any) bool { return has(`webhook "` + edit.Text(w, "name") + `"`) })
	case o.Group != "" || o.Home() != namespace:
		return false
	case o.IsQuota():
		return has("quota: "+o.Name+",", "quota: "+o.Name+":")
	}
	return o.Kind == "LimitRange" && has(" per Container", " per Pod") || o.Kind == "Namespace" && has("violates PodSecurity")
}
