package recreate

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Conflict selects what to do if an object already exists with different content.
type Conflict string

// The conflict strategies.
const (
	// Skip leaves the existing object unchanged.
	Skip Conflict = "skip"
	// Merge sets the fields that the old object had, and keeps all others.
	Merge Conflict = "merge"
	// Replace replaces the existing object with the old one.
	Replace Conflict = "replace"
)

// Change is what is done with an object.
type Change string

// The kinds of change. Their values are stable.
const (
	Created  Change = "create"
	Merged   Change = "merge"
	Replaced Change = "replace"
	// Kept means that a volume is retained and reserved for its recreated PVC.
	Kept Change = "keep"
)

// Question is a request for a dry run. Objects are in creation order, and may be one of several
// batches.
type Question struct {
	Objects []Object `json:"objects"`
	// Coming are all objects to be created, including those in other batches.
	Coming []Ref `json:"coming"`
	// Gone are the PVCs, as NAMESPACE/NAME, whose volumes are known to be gone.
	Gone     []string `json:"gone,omitempty"`
	Conflict Conflict `json:"conflict"`
	// Manager is the field manager name to write with.
	Manager string `json:"manager"`
}

// Tried is the result of the dry run for one object.
type Tried struct {
	Ref
	// Change is empty if the object is skipped. Why and Detail then give the reason.
	Change Change `json:"change,omitempty"`
	Why    Why    `json:"why,omitempty"`
	Detail string `json:"detail,omitempty"`
	// DetailText is Detail as a translatable message. It is absent if Detail is a name or comes
	// from the API server.
	DetailText i18n.Text `json:"detailText,omitzero"`
	// Notes are what the operator should know about the object.
	Notes []i18n.Text `json:"notes,omitempty"`
	// Differences are the changes to an existing object.
	Differences []Difference `json:"differences,omitempty"`
	Dependency  bool         `json:"beneath,omitempty"`
	// Body is the content to send.
	Body map[string]any `json:"body,omitempty"`
}

// ExplainDetail returns Detail, for printing.
func (t Tried) ExplainDetail() i18n.Text { return i18n.Recorded(t.Detail, t.DetailText) }

// Answer is the result of a dry run.
type Answer struct {
	// System is the UID of the kube-system namespace, which identifies the cluster.
	System string   `json:"system"`
	Tried  []Tried  `json:"tried"`
	Gone   []string `json:"gone,omitempty"`
}

// Try performs a server-side dry run. Objects that the API server rejects are reported in the
// Answer; an error means that a request failed.
func (a *API) Try(ctx context.Context, q Question) (Answer, error) {
	t := dryRun{API: a, Question: q, coming: map[Need]bool{}, blockedClaims: map[Need]bool{}, namespaces: map[string]namespaceState{}}
	for _, r := range q.Coming {
		t.coming[r.ID()] = true
	}
	system, err := a.SystemUID(ctx)
	if err != nil {
		return Answer{}, err
	}
	out := Answer{System: system}
	for _, o := range q.Objects {
		if err := t.useServedVersion(ctx, &o); err != nil {
			return Answer{}, err
		}
		one, err := t.try(ctx, o)
		if err != nil {
			return Answer{}, err
		}
		one.Ref, one.Dependency = o.Ref, o.Dependency
		t.blockedClaims[o.ID()] = o.is("/PersistentVolumeClaim") && slices.Contains([]Why{WhyRefused, WhyTerminating}, one.Why)
		out.Tried = append(out.Tried, t.volumeChanges...)
		out.Tried = append(out.Tried, one)
		t.volumeChanges = nil
	}
	out.Gone = t.Gone
	return out, nil
}

type dryRun struct {
	*API
	Question
	coming map[Need]bool
	// blockedClaims are the PVCs that cannot be created now.
	blockedClaims map[Need]bool
	namespaces    map[string]namespaceState
	// usedClusterIPs and usedNodePorts are loaded on first use.
	usedClusterIPs map[string]bool
	usedNodePorts  []int
	// volumeChanges are the changes to volumes that the current object needs.
	volumeChanges []Tried
}

func skipped(why Why, detail string) Tried { return Tried{Why: why, Detail: detail} }

func refused(detail i18n.Text) Tried {
	return Tried{Why: WhyRefused, Detail: detail.String(), DetailText: detail}
}

// try determines what would happen to one object, whether or not it still exists.
func (t *dryRun) try(ctx context.Context, o Object) (Tried, error) {
	_, known, err := t.find(ctx, o.Ref)
	switch {
	case err != nil:
		return Tried{}, err
	case !known && t.crdComing(o.Ref):
		return Tried{Change: Created, Body: o.Body, Notes: []i18n.Text{i18n.New("undelete.note.untried-kind", o.Kind)}}, nil
	case !known:
		versions, err := t.Versions(ctx, o.Group)
		return skipped(WhyNotServed, strings.Join(versions, ", ")), err
	}
	if t.namespaces[o.Namespace] == missing { // so the object cannot exist either
		return t.tryCreate(ctx, o)
	}
	live, there, err := t.Live(ctx, o.Ref)
	switch {
	case err != nil:
		return Tried{}, err
	case there && Terminating(live):
		return skipped(WhyTerminating, ""), nil
	case there:
		return t.tryUpdate(ctx, o, live)
	}
	return t.tryCreate(ctx, o)
}

// crdComing reports whether the CRD of r's kind is among the objects to be created.
func (t *dryRun) crdComing(r Ref) bool {
	return t.coming[Need{"apiextensions.k8s.io", "CustomResourceDefinition", "", r.Resource + "." + r.Group}]
}

// useServedVersion switches a custom resource to a served version if its own is no longer served.
// The API server does the same with stored objects, unless a conversion webhook is configured.
func (t *dryRun) useServedVersion(ctx context.Context, o *Object) error {
	if _, known, err := t.find(ctx, o.Ref); err != nil || known || t.crdComing(o.Ref) || !strings.Contains(o.Group, ".") {
		return err
	}
	crd, there, err := t.Live(ctx, Ref{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions", Name: o.Resource + "." + o.Group})
	if err != nil || !there || edit.Text(crd, "spec", "conversion", "strategy") == "Webhook" {
		return err
	}
	for _, v := range edit.List(crd, "spec", "versions") {
		if served, _ := edit.Get(v, "served").(bool); served {
			o.Version = edit.Text(v, "name")
			o.Body["apiVersion"] = o.APIVersion()
			return nil
		}
	}
	return nil
}

// standIn is the namespace for the dry run of objects whose own namespace does not exist yet.
const standIn = "default"

// tryCreate determines whether a missing object can be created, and adapts it to the volumes that are left.
func (t *dryRun) tryCreate(ctx context.Context, o Object) (Tried, error) {
	out := Tried{Change: Created, Body: copyOf(o.Body)}
	namespace := o.Namespace
	if namespace != "" {
		state, err := t.stateOfNamespace(ctx, o.Ref)
		switch {
		case err != nil:
			return out, err
		case state == terminating:
			return skipped(WhyTerminating, namespace), nil
		case state == missing && !t.coming[namespaceOf(o.Ref).ID()]:
			return refused(i18n.Textf("namespace %s does not exist", namespace)), nil
		case state == missing:
			namespace = standIn
		}
	}
	if o.is("/PersistentVolumeClaim") {
		if why, err := t.checkClaimVolume(ctx, &out, o); err != nil || why != "" {
			return skipped(why, edit.Text(o.Body, "spec", "volumeName")), err
		}
	}
	for _, claim := range templateClaims(o) {
		if t.blockedClaims[claim] {
			return skipped(WhyClaim, claim.Name), nil
		}
	}
	if note, held := Suspend(Object{Ref: o.Ref, Body: out.Body}, t.goneClaimsIn(o.Namespace)); held {
		out.Notes = append(out.Notes, note)
	}
	if note, managed := GitOpsNote(out.Body); managed {
		out.Notes = append(out.Notes, note)
	}
	if o.Dependency && o.IsClusterBinding() {
		out.Notes = append(out.Notes, i18n.New("undelete.note.rights", edit.Text(o.Body, "roleRef", "name")))
	}
	if isDefaultAccount(o) { // the control plane may create it first
		out.Change = Merged
		return out, nil
	}
	return t.post(ctx, o.Ref, namespace, out)
}

type namespaceState int

const (
	missing namespaceState = iota + 1
	terminating
	active
)

func (t *dryRun) stateOfNamespace(ctx context.Context, r Ref) (namespaceState, error) {
	if state, known := t.namespaces[r.Namespace]; known {
		return state, nil
	}
	ns, there, err := t.Live(ctx, namespaceOf(r))
	state := active
	switch {
	case err != nil:
		return missing, err
	case !there:
		state = missing
	case Terminating(ns):
		state = terminating
	}
	t.namespaces[r.Namespace] = state
	return state, nil
}

func namespaceOf(r Ref) Ref {
	return Ref{Version: "v1", Resource: "namespaces", Kind: "Namespace", Name: r.Namespace}
}

func (t *dryRun) goneClaimsIn(namespace string) []string {
	var out []string
	for _, c := range t.Gone {
		if ns, name, _ := strings.Cut(c, "/"); ns == namespace {
			out = append(out, name)
		}
	}
	return out
}

// post dry-runs the creation of an object, dropping addresses and ports that are already in use.
// namespace is where the request is made: the object's own, or standIn.
func (t *dryRun) post(ctx context.Context, r Ref, namespace string, out Tried) (Tried, error) {
	body := copyOf(out.Body)
	gone, err := Link(body, r.Namespace, t.ownerUIDLookup(ctx))
	if err != nil {
		return out, err
	}
	if len(gone) > 0 {
		out.Notes = append(out.Notes, i18n.New("undelete.note.owner-gone", strings.Join(gone, ", ")))
	}
	if err := t.checkClusterIP(ctx, r, body, &out); err != nil {
		return out, err
	}
	inOwnNamespace := namespace == r.Namespace
	if !inOwnNamespace {
		r.Namespace = namespace
		edit.Map(body, "metadata")["namespace"] = namespace
	}
	for range 4 { // the API server may reject one allocated field at a time
		_, warnings, err := t.Create(ctx, r.Collection(), body, client.WriteOptions{Manager: t.Manager, Dry: true})
		if fields := DropAllocated(body, err); len(fields) > 0 {
			if strings.Contains(err.Error(), "port is already allocated") && !t.portTaken(out.Body) {
				continue
			}
			DropAllocated(out.Body, err)
			out.Notes = append(out.Notes, i18n.New("undelete.note.taken", strings.Join(slices.Compact(fields), ", ")))
			continue
		}
		for _, w := range warnings {
			out.Notes = append(out.Notes, i18n.New("undelete.note.warning", w))
		}
		return interpret(out, err, inOwnNamespace)
	}
	return refused(i18n.Textf("its addresses or ports are already in use")), nil
}

// checkClusterIP drops a Service's cluster IP if it is in use. A dry run does not detect that.
func (t *dryRun) checkClusterIP(ctx context.Context, r Ref, body map[string]any, out *Tried) error {
	ip := edit.Text(body, "spec", "clusterIP")
	if !r.is("/Service") || ip == "" || ip == "None" {
		return nil
	}
	if t.usedClusterIPs == nil {
		all, err := t.List(ctx, "/api/v1/services")
		if err != nil {
			return err
		}
		t.usedClusterIPs = map[string]bool{}
		for _, s := range all {
			t.usedClusterIPs[edit.Text(s, "spec", "clusterIP")] = true
			t.usedNodePorts = append(t.usedNodePorts, nodePorts(s)...)
		}
	}
	if t.usedClusterIPs[ip] {
		for _, b := range []map[string]any{body, out.Body} {
			drop(b, "spec", "clusterIP")
			drop(b, "spec", "clusterIPs")
		}
		out.Notes = append(out.Notes, i18n.New("undelete.note.taken", "spec.clusterIP"))
	}
	return nil
}

// portTaken reports whether an existing Service uses a node port of service. A dry run consults
// its API server's in-memory state, which misses ports that were freed through other API servers.
func (t *dryRun) portTaken(service map[string]any) bool {
	return t.usedClusterIPs == nil || slices.ContainsFunc(nodePorts(service), func(p int) bool { return slices.Contains(t.usedNodePorts, p) })
}

func nodePorts(service map[string]any) (ports []int) {
	if n, ok := number(edit.Get(service, "spec", "healthCheckNodePort")); ok {
		ports = append(ports, n)
	}
	for _, p := range edit.List(service, "spec", "ports") {
		if n, ok := number(edit.Get(p, "nodePort")); ok {
			ports = append(ports, n)
		}
	}
	return ports
}

// interpret evaluates the response to a dry run. inOwnNamespace is false for the stand-in namespace.
// A rejection there proves nothing, and a name conflict means success, because it is checked last.
func interpret(out Tried, err error, inOwnNamespace bool) (Tried, error) {
	var status *client.StatusError
	switch {
	case err == nil, !inOwnNamespace && client.HasStatus(err, http.StatusConflict):
		return out, nil
	case !errors.As(err, &status):
		return out, err
	case strings.Contains(status.Message, "does not support dry run"), !inOwnNamespace:
		out.Notes = append(out.Notes, i18n.New("undelete.note.untried", status.Message))
		return out, nil
	}
	return skipped(WhyRefused, status.Message), nil
}

// ownerUIDLookup returns the UID lookup for a dry run. An owner that is yet to be created gets a placeholder.
func (t *dryRun) ownerUIDLookup(ctx context.Context) func(Ref) (string, bool, error) {
	return func(w Ref) (string, bool, error) {
		if t.coming[w.ID()] || t.coming[Need{w.Group, w.Kind, "", w.Name}] {
			return "00000000-0000-0000-0000-000000000000", true, nil
		}
		return t.UID(ctx, w)
	}
}

// tryUpdate determines what would happen to an existing object.
func (t *dryRun) tryUpdate(ctx context.Context, o Object, live map[string]any) (Tried, error) {
	out := Tried{Differences: Differences(o.Ref, live, o.Body)}
	switch {
	case len(out.Differences) == 0:
		out.Why = WhySame
		return out, nil
	case t.Conflict == Skip, o.Dependency:
		out.Why = WhyExists
		return out, nil
	}
	out.Body = copyOf(o.Body)
	body := copyOf(o.Body)
	if _, err := Link(body, o.Namespace, t.ownerUIDLookup(ctx)); err != nil {
		return out, err
	}
	w := client.WriteOptions{Manager: t.Manager, Dry: true}
	var after map[string]any
	var err error
	if t.Conflict == Merge {
		out.Change = Merged
		after, _, err = t.Merge(ctx, o.Path(), body, w)
	} else {
		out.Change = Replaced
		after, _, err = t.Replace(ctx, o.Path(), ForReplace(o.Ref, body, live), w)
	}
	if out, err = interpret(out, err, true); err != nil || out.Change == "" || after == nil {
		return out, err
	}
	if out.Differences = Differences(o.Ref, live, after); len(out.Differences) == 0 {
		return Tried{Why: WhySame}, nil
	}
	if note, managed := GitOpsNote(live); managed {
		out.Notes = append(out.Notes, note)
	}
	return out, nil
}
