package recreate

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// Conflict is what becomes of an object that is there and differs from the one that was.
type Conflict string

// The ways.
const (
	// Skip leaves it alone.
	Skip Conflict = "skip"
	// Merge sets the fields that the old one had, and leaves all others.
	Merge Conflict = "merge"
	// Replace puts the old one in its place.
	Replace Conflict = "replace"
)

// Change is what is done with an object.
type Change string

// The changes; they are stable.
const (
	Created  Change = "create"
	Merged   Change = "merge"
	Replaced Change = "replace"
	// Kept is a volume that waits for its claim again, and is not deleted with it.
	Kept Change = "keep"
)

// Question asks what an API server would make of objects. They are in the order in which
// they are to be made, and may be a part of all.
type Question struct {
	Objects []Object `json:"objects"`
	// Coming are all that are to be made, with those of other parts.
	Coming []Ref `json:"coming"`
	// Gone are claims, by namespace and name, whose volumes were found to be gone.
	Gone     []string `json:"gone,omitempty"`
	Conflict Conflict `json:"conflict"`
	// Manager is in whose name it is to be written.
	Manager string `json:"manager"`
}

// Tried is what would become of one object.
type Tried struct {
	Ref
	// Change is empty for what is left alone; then Why and Detail say why.
	Change Change `json:"change,omitempty"`
	Why    Why    `json:"why,omitempty"`
	Detail string `json:"detail,omitempty"`
	// Notes are what a person has to know of it.
	Notes []i18n.Text `json:"notes,omitempty"`
	// Differences are what would change of a living object.
	Differences []Difference `json:"differences,omitempty"`
	Beneath     bool         `json:"beneath,omitempty"`
	// Body is what is to be sent.
	Body map[string]any `json:"body,omitempty"`
}

// Answer is what would become of all.
type Answer struct {
	// System is the uid of the namespace kube-system, by which clusters are told apart.
	System string   `json:"system"`
	Tried  []Tried  `json:"tried"`
	Gone   []string `json:"gone,omitempty"`
}

// Try has the API server do everything but the writing. An error is one of asking; what it
// refuses is in the answer.
func (a *API) Try(ctx context.Context, q Question) (Answer, error) {
	t := trial{API: a, Question: q, coming: map[Need]bool{}, hindered: map[Need]bool{}, namespaces: map[string]standing{}}
	for _, r := range q.Coming {
		t.coming[r.ID()] = true
	}
	system, err := a.SystemUID(ctx)
	if err != nil {
		return Answer{}, err
	}
	out := Answer{System: system}
	for _, o := range q.Objects {
		if err := t.modern(ctx, &o); err != nil {
			return Answer{}, err
		}
		one, err := t.try(ctx, o)
		if err != nil {
			return Answer{}, err
		}
		one.Ref, one.Beneath = o.Ref, o.Beneath
		t.hindered[o.ID()] = o.is("/PersistentVolumeClaim") && slices.Contains([]Why{WhyRefused, WhyEnding}, one.Why)
		out.Tried = append(out.Tried, t.volumes...)
		out.Tried = append(out.Tried, one)
		t.volumes = nil
	}
	out.Gone = t.Gone
	return out, nil
}

type trial struct {
	*API
	Question
	coming map[Need]bool
	// hindered are the claims that cannot be made now.
	hindered map[Need]bool
	// namespaces are how those are that were looked at.
	namespaces map[string]standing
	// addresses are those that services have; nil until one is asked for.
	addresses map[string]bool
	ports     []int
	// volumes are those that the object at hand needs.
	volumes []Tried
}

func left(why Why, detail string) Tried { return Tried{Why: why, Detail: detail} }

func (t *trial) try(ctx context.Context, o Object) (Tried, error) {
	_, known, err := t.find(ctx, o.Ref)
	switch {
	case err != nil:
		return Tried{}, err
	case !known && t.defined(o.Ref):
		return Tried{Change: Created, Body: o.Body, Notes: []i18n.Text{i18n.New("undelete.note.untried-kind", o.Kind)}}, nil
	case !known:
		versions, err := t.Versions(ctx, o.Group)
		return left(WhyNotServed, strings.Join(versions, ", ")), err
	}
	if t.namespaces[o.Namespace] == missing { // then nothing is in it
		return t.create(ctx, o)
	}
	living, there, err := t.Living(ctx, o.Ref)
	switch {
	case err != nil:
		return Tried{}, err
	case there && Ending(living):
		return left(WhyEnding, ""), nil
	case there:
		return t.change(ctx, o, living)
	}
	return t.create(ctx, o)
}

// defined tells whether a definition of a kind is to be made.
func (t *trial) defined(r Ref) bool {
	return t.coming[Need{"apiextensions.k8s.io", "CustomResourceDefinition", "", r.Resource + "." + r.Group}]
}

// modern gives a custom resource a version that is served, where its own is no longer: the
// API server does the same with what it has stored, unless a webhook converts it.
func (t *trial) modern(ctx context.Context, o *Object) error {
	if _, known, err := t.find(ctx, o.Ref); err != nil || known || t.defined(o.Ref) || !strings.Contains(o.Group, ".") {
		return err
	}
	definition, there, err := t.Living(ctx, Ref{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions", Name: o.Resource + "." + o.Group})
	if err != nil || !there || text(definition, "spec", "conversion", "strategy") == "Webhook" {
		return err
	}
	for _, v := range list(definition, "spec", "versions") {
		if served, _ := field(v, "served").(bool); served {
			o.Version = text(v, "name")
			o.Body["apiVersion"] = o.APIVersion()
			return nil
		}
	}
	return nil
}

// standIn is the namespace in which objects are tried whose own is not there yet.
const standIn = "default"

func (t *trial) create(ctx context.Context, o Object) (Tried, error) {
	out := Tried{Change: Created, Body: copyOf(o.Body)}
	namespace := o.Namespace
	if namespace != "" {
		is, err := t.namespace(ctx, o.Ref)
		switch {
		case err != nil:
			return out, err
		case is == ending:
			return left(WhyEnding, namespace), nil
		case is == missing && !t.coming[namespaceOf(o.Ref).ID()]:
			return left(WhyRefused, "namespace "+namespace+" is not there"), nil
		case is == missing:
			namespace = standIn
		}
	}
	if o.is("/PersistentVolumeClaim") {
		if why, err := t.claim(ctx, &out, o); err != nil || why != "" {
			return left(why, text(o.Body, "spec", "volumeName")), err
		}
	}
	for _, claim := range templateClaims(o) {
		if t.hindered[claim] {
			return left(WhyClaim, claim.Name), nil
		}
	}
	if note, held := Hold(Object{Ref: o.Ref, Body: out.Body}, t.goneIn(o.Namespace)); held {
		out.Notes = append(out.Notes, note)
	}
	if note, managed := Managed(out.Body); managed {
		out.Notes = append(out.Notes, note)
	}
	if o.Beneath && o.ClusterBinding() {
		out.Notes = append(out.Notes, i18n.New("undelete.note.rights", text(o.Body, "roleRef", "name")))
	}
	if givenAccount(o) { // whoever makes it first
		out.Change = Merged
		return out, nil
	}
	return t.post(ctx, o.Ref, namespace, out)
}

// standing is how a namespace is.
type standing int

const (
	missing standing = iota + 1
	ending
	alive
)

// namespace tells how an object's namespace is.
func (t *trial) namespace(ctx context.Context, r Ref) (standing, error) {
	if is, known := t.namespaces[r.Namespace]; known {
		return is, nil
	}
	ns, there, err := t.Living(ctx, namespaceOf(r))
	is := alive
	switch {
	case err != nil:
		return missing, err
	case !there:
		is = missing
	case Ending(ns):
		is = ending
	}
	t.namespaces[r.Namespace] = is
	return is, nil
}

func namespaceOf(r Ref) Ref {
	return Ref{Version: "v1", Resource: "namespaces", Kind: "Namespace", Name: r.Namespace}
}

func (t *trial) goneIn(namespace string) []string {
	var out []string
	for _, c := range t.Gone {
		if ns, name, _ := strings.Cut(c, "/"); ns == namespace {
			out = append(out, name)
		}
	}
	return out
}

// post tries to make an object, and does without what somebody else has taken.
func (t *trial) post(ctx context.Context, r Ref, namespace string, out Tried) (Tried, error) {
	body := copyOf(out.Body)
	gone, err := Link(body, r.Namespace, t.owner(ctx))
	if err != nil {
		return out, err
	}
	if len(gone) > 0 {
		out.Notes = append(out.Notes, i18n.New("undelete.note.owner-gone", strings.Join(gone, ", ")))
	}
	if err := t.address(ctx, r, body, &out); err != nil {
		return out, err
	}
	own := namespace == r.Namespace
	if !own {
		r.Namespace = namespace
		object(body, "metadata")["namespace"] = namespace
	}
	for range 4 {
		_, warnings, err := t.Create(ctx, r.Collection(), body, kube.Written{Manager: t.Manager, Dry: true})
		if fields := Yield(body, err); len(fields) > 0 {
			if strings.Contains(err.Error(), "port is already allocated") && !t.portTaken(out.Body) {
				continue
			}
			Yield(out.Body, err)
			out.Notes = append(out.Notes, i18n.New("undelete.note.taken", strings.Join(slices.Compact(fields), ", ")))
			continue
		}
		for _, w := range warnings {
			out.Notes = append(out.Notes, i18n.New("undelete.note.warning", w))
		}
		return judge(out, err, own)
	}
	return left(WhyRefused, "it names addresses or ports that others have"), nil
}

// address looks whether another service has the address of one: a dry run does not.
func (t *trial) address(ctx context.Context, r Ref, body map[string]any, out *Tried) error {
	ip := text(body, "spec", "clusterIP")
	if !r.is("/Service") || ip == "" || ip == "None" {
		return nil
	}
	if t.addresses == nil {
		var all struct {
			Items []map[string]any `json:"items"`
		}
		if _, err := t.Do(ctx, http.MethodGet, "/api/v1/services", nil, &all); err != nil {
			return err
		}
		t.addresses = map[string]bool{}
		for _, s := range all.Items {
			t.addresses[text(s, "spec", "clusterIP")] = true
			t.ports = append(t.ports, nodePorts(s)...)
		}
	}
	if t.addresses[ip] {
		for _, b := range []map[string]any{body, out.Body} {
			drop(b, "spec", "clusterIP")
			drop(b, "spec", "clusterIPs")
		}
		out.Notes = append(out.Notes, i18n.New("undelete.note.taken", "spec.clusterIP"))
	}
	return nil
}

// portTaken tells whether another service has a node port of one. A dry run goes by its
// API server's memory, which misses what was freed through the others.
func (t *trial) portTaken(service map[string]any) bool {
	return t.addresses == nil || slices.ContainsFunc(nodePorts(service), func(p int) bool { return slices.Contains(t.ports, p) })
}

func nodePorts(service map[string]any) (ports []int) {
	if n, ok := number(field(service, "spec", "healthCheckNodePort")); ok {
		ports = append(ports, n)
	}
	for _, p := range list(service, "spec", "ports") {
		if n, ok := number(field(p, "nodePort")); ok {
			ports = append(ports, n)
		}
	}
	return ports
}

// judge reads the answer to a trial. In another namespace than its own a refusal proves
// nothing, and a name that is taken there is the last thing that is looked at.
func judge(out Tried, err error, own bool) (Tried, error) {
	var status *kube.StatusError
	switch {
	case err == nil, !own && kube.Answered(err, http.StatusConflict):
		return out, nil
	case !errors.As(err, &status):
		return out, err
	case strings.Contains(status.Message, "does not support dry run"), !own:
		out.Notes = append(out.Notes, i18n.New("undelete.note.untried", status.Message))
		return out, nil
	}
	return left(WhyRefused, status.Message), nil
}

// owner finds owners for a trial: one that is to be made has no uid yet.
func (t *trial) owner(ctx context.Context) func(Owned) (string, bool, error) {
	return func(w Owned) (string, bool, error) {
		if t.coming[Need{w.Group, w.Kind, w.Namespace, w.Name}] || t.coming[Need{w.Group, w.Kind, "", w.Name}] {
			return "00000000-0000-0000-0000-000000000000", true, nil
		}
		return t.UID(ctx, w)
	}
}

// change says what would become of a living object.
func (t *trial) change(ctx context.Context, o Object, living map[string]any) (Tried, error) {
	out := Tried{Differences: Differences(o.Ref, living, o.Body)}
	switch {
	case len(out.Differences) == 0:
		out.Why = WhySame
		return out, nil
	case t.Conflict == Skip, o.Beneath:
		out.Why = WhyExists
		return out, nil
	}
	out.Body = copyOf(o.Body)
	body := copyOf(o.Body)
	if _, err := Link(body, o.Namespace, t.owner(ctx)); err != nil {
		return out, err
	}
	w := kube.Written{Manager: t.Manager, Dry: true}
	var after map[string]any
	var err error
	if t.Conflict == Merge {
		out.Change = Merged
		after, _, err = t.Merge(ctx, o.Path(), body, w)
	} else {
		out.Change = Replaced
		after, _, err = t.Replace(ctx, o.Path(), Onto(o.Ref, body, living), w)
	}
	if out, err = judge(out, err, true); err != nil || out.Change == "" || after == nil {
		return out, err
	}
	if out.Differences = Differences(o.Ref, living, after); len(out.Differences) == 0 {
		return Tried{Why: WhySame}, nil
	}
	if note, managed := Managed(living); managed {
		out.Notes = append(out.Notes, note)
	}
	return out, nil
}
