package recreate

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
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

// Question is a request for a dry run. Objects are in creation order, and may be one of several
// batches.
type Question struct {
	Objects []Object `json:"objects"`
	// Coming are the objects to be created that Objects refer to, including those in other batches.
	Coming []worklist.Ref `json:"coming"`
	// Gates are the CRDs, webhooks and policies that are changed first. A dry run cannot show what they will admit.
	Gates []worklist.Ref `json:"gates,omitempty"`
	// Gone are the PVCs, as NAMESPACE/NAME, that do not get their volumes back.
	Gone []string `json:"gone,omitempty"`
	// Blocked are the objects of earlier batches that others need, and that cannot be created now.
	Blocked []worklist.Need `json:"blocked,omitempty"`
	// Planned are the writes of autoscalers and PVCs in earlier batches.
	Planned  []Write       `json:"planned,omitempty"`
	Conflict Conflict      `json:"conflict"`
	Mode     worklist.Mode `json:"mode,omitempty"`
	// Rebind allows recreating a PVC that is not bound to its former volume.
	Rebind bool `json:"rebind,omitempty"`
	// Manager is the field manager name to write with.
	Manager string `json:"manager"`
}

// Tried is the result of the dry run for one object.
type Tried struct {
	worklist.Ref
	// Change is empty if the object is skipped. Why and Detail then give the reason.
	Change worklist.Change `json:"change,omitempty"`
	Why    Why             `json:"why,omitempty"`
	Detail string          `json:"detail,omitempty"`
	// DetailText is Detail as a translatable message. It is absent if Detail is a name or comes
	// from the API server.
	DetailText i18n.Text `json:"detailText,omitzero"`
	// Notes are what the operator should know about the object.
	Notes []i18n.Text `json:"notes,omitempty"`
	// Destroys names the data that Kubernetes deletes because of the write.
	Destroys i18n.Text `json:"destroys,omitzero"`
	// Differences are the changes to an existing object.
	Differences []Difference `json:"differences,omitempty"`
	Dependency  bool         `json:"beneath,omitempty"`
	// Body is the content to send.
	Body map[string]any `json:"body,omitempty"`
	// Untested is true if no dry run was made; see Object.Bulk.
	Untested bool `json:"untested,omitempty"`
	// Held is why the object is paused or left out.
	Held Hazard `json:"held,omitempty"`
	// Data is what a PVC will contain. Rebinding is set if its Change is Rebound.
	Data      Data                `json:"data,omitempty"`
	Rebinding *worklist.Rebinding `json:"rebinding,omitempty"`
	// Invalid is the API server's objection to the content itself, which holds in any namespace.
	Invalid string `json:"invalid,omitempty"`
	// Advice says how to get past a rejection.
	Advice i18n.Text `json:"advice,omitzero"`

	// accepted is true if the API server would create the object in its own namespace.
	accepted bool
	// related are the results for the object's volume and for its missing dependencies.
	related []Tried
	// live is the object that a merge or a replacement changes, and result is the outcome of its dry run.
	live, result map[string]any
	// asDeleted is Object.AsDeleted.
	asDeleted map[string]any
}

// ExplainDetail returns Detail, for printing.
func (t Tried) ExplainDetail() i18n.Text { return i18n.Recorded(t.Detail, t.DetailText) }

// Answer is the result of a dry run.
type Answer struct {
	// System is the UID of the kube-system namespace, which identifies the cluster.
	System  string          `json:"system"`
	Tried   []Tried         `json:"tried"`
	Gone    []string        `json:"gone,omitempty"`
	Blocked []worklist.Need `json:"blocked,omitempty"`
	// Planned, Gone and Blocked are for the next Question.
	Planned []Write `json:"planned,omitempty"`
}

// Try performs a server-side dry run. Objects that the API server rejects are reported in the
// Answer; an error means that a request failed.
func (a *API) Try(ctx context.Context, q Question) (Answer, error) {
	t := dryRun{API: a, Question: q, coming: map[worklist.Need]bool{}}
	t.allocated = sync.OnceValues(func() (map[string]bool, error) { return a.listAllocations(ctx) })
	for _, r := range q.Coming {
		t.coming[r.ID()] = true
	}
	for _, n := range q.Blocked {
		t.cancel(n)
	}
	system, err := a.SystemUID(ctx)
	if err != nil {
		return Answer{}, err
	}
	var all []Tried
	for _, batch := range ByKind(q.Objects) {
		results := make([]Tried, len(batch))
		err := InParallel(ctx, len(batch), func(i int) (err error) {
			o := batch[i]
			results[i], err = t.evaluate(ctx, &o)
			results[i].Ref, results[i].Dependency, results[i].asDeleted = o.Ref, o.Dependency, o.AsDeleted
			if err == nil {
				results[i].Destroys, err = t.judge(ctx, results[i])
			}
			return err
		})
		if err != nil {
			return Answer{}, err
		}
		for _, one := range results {
			t.recordSkipped(one)
			t.recordPlanned(one)
			all = append(append(all, one.related...), one)
		}
	}
	return Answer{System: system, Tried: all, Gone: t.Gone, Blocked: t.Blocked, Planned: t.Planned}, nil
}

type dryRun struct {
	*API
	Question
	coming      map[worklist.Need]bool
	namespaces  cache[string, namespaceState]
	absent      cache[worklist.Need, bool]
	definitions cache[worklist.Ref, map[string]any]
	releases    cache[Release, []string]
	// allocated returns the cluster IPs and node ports that are in use.
	allocated func() (map[string]bool, error)
}

// recordSkipped remembers an object that is not restored, for those that follow and need it.
func (t *dryRun) recordSkipped(one Tried) {
	isPrerequisite := one.Is("/Namespace") || one.IsDefinition() || one.IsVolume() || one.IsClaim() || one.IsSnapshot() || one.IsSnapshotContent()
	lacksData := slices.Contains([]Why{WhyVolumeGone, WhyNoVolume, WhyHeld, WhyRebind, WhyInUse, WhySameDirectory}, one.Why)
	isAbsent := slices.Contains([]Why{WhyRefused, WhyTerminating, WhyUnreadable, WhyHeld, WhyNotServed, WhyNoContent}, one.Why)
	switch {
	case one.IsClaim() && lacksData:
		t.Gone = append(t.Gone, one.Namespace+"/"+one.Name)
	case isPrerequisite && isAbsent:
		t.Blocked = append(t.Blocked, one.ID())
		t.cancel(one.ID())
	}
}

// cancel stops expecting an object. A PVC stays expected, so that it is not also reported as missing.
func (t *dryRun) cancel(n worklist.Need) {
	if !n.Ref().IsClaim() {
		delete(t.coming, n)
	}
}

// evaluate converts an object if necessary, tries it, and checks what it needs in order to work.
func (t *dryRun) evaluate(ctx context.Context, o *Object) (Tried, error) {
	if o.Intent != "" {
		out, err := t.tryEdit(ctx, *o)
		if out.Why == WhyRefused {
			out = t.behindGates(*o, out)
		}
		return out, err
	}
	if !o.Unreadable.IsZero() {
		if o.Dependency {
			if absent, err := t.isAbsent(ctx, o.ID()); !absent {
				return skipped(WhyExists, ""), err
			}
		}
		return Tried{Why: WhyUnreadable, Detail: o.Unreadable.String(), DetailText: o.Unreadable}, nil
	}
	if err := t.useServedVersion(ctx, o); err != nil {
		return Tried{}, err
	}
	wasDefault := t.Mode.Relocates() && !o.Named && dropDefault(*o)
	out, err := t.try(ctx, *o)
	if out.Why == WhyRefused {
		out = t.behindGates(*o, out)
	}
	if wasDefault && out.Change != "" {
		out.Notes = append(out.Notes, i18n.Textf("was the source's default, but does not become this cluster's"))
	}
	if out.Change != "" && NeedsPause(*o) {
		out.Notes = append(out.Notes, i18n.Textf("is paused until all objects have been restored"))
	}
	if out.Why == WhyHeld {
		out.Held = o.Hold
	}
	out.Advice = t.WebhookAdvice(ctx, out.Detail)
	isUnchanged := out.Why == WhySame && !o.Dependency // a repeated command must still report what is missing
	if err == nil && (out.Change != "" || isUnchanged) {
		err = t.checkReferences(ctx, *o, &out)
	}
	if err == nil && out.Change != "" {
		err = t.checkRelease(ctx, *o, &out)
	}
	return out, err
}

// behindGates accepts a rejected object if the same plan first changes what may have rejected it.
func (t *dryRun) behindGates(o Object, rejected Tried) Tried {
	for _, gate := range t.Gates {
		isItsDefinition := o.Custom() && gate.ID() == o.Definition().ID()
		isByAdmission := strings.Contains(rejected.Detail, "webhook") || strings.Contains(rejected.Detail, "AdmissionPolicy")
		if gate.ID() != o.ID() && (isItsDefinition || gate.IsAdmission() && isByAdmission) {
			change := cmp.Or(o.Intent, worklist.Created)
			if change == worklist.Recreated {
				change = worklist.Edited
			}
			return Tried{Change: change, Body: o.Body, Notes: []i18n.Text{i18n.Textf("could not be tested with a dry run, because %s must be changed first", gate.String())}}
		}
	}
	return rejected
}

func skipped(why Why, detail string) Tried { return Tried{Why: why, Detail: detail} }

func refused(detail i18n.Text) Tried {
	return Tried{Why: WhyRefused, Detail: detail.String(), DetailText: detail}
}

// try determines what would happen to one object, whether or not it still exists.
func (t *dryRun) try(ctx context.Context, o Object) (Tried, error) {
	content, isBoundSnapshot := contentOf(o)
	_, known, err := t.find(ctx, o.Ref)
	switch {
	case err != nil:
		return Tried{}, err
	case !known && o.Hold != "":
		return skipped(WhyHeld, ""), nil
	case !known && isBoundSnapshot && !t.coming[content.ID()]:
		return skipped(WhyNoContent, ""), nil
	case !known && t.coming[o.Definition().ID()]:
		return Tried{Change: worklist.Created, Body: o.Body, Notes: []i18n.Text{i18n.New("undelete.note.untried-kind",
			"could not be tested with a dry run, because the CRD of %s must be restored first", o.Kind)}}, nil
	case !known:
		versions, err := t.versions(ctx, o.Group)
		return skipped(WhyNotServed, strings.Join(versions, ", ")), err
	}
	state, err := t.stateOfNamespace(ctx, o.Ref)
	if err != nil {
		return Tried{}, err
	}
	if state == missing || !o.Dependency { // the object is probably gone, and then one request is enough
		if out, err := t.tryCreate(ctx, o, state); err != nil || out.accepted || state == missing {
			return out, err
		}
	}
	live, there, err := t.Live(ctx, o.Ref)
	switch {
	case err != nil:
		return Tried{}, err
	case there && Terminating(live):
		return skipped(WhyTerminating, ""), nil
	case there && !t.isBlankAccount(o, live):
		return t.tryUpdate(ctx, o, live)
	}
	return t.tryCreate(ctx, o, state)
}

// isBlankAccount reports whether live is a default ServiceAccount as a new cluster creates it. Nothing is
// overwritten if it gets the source's settings.
func (t *dryRun) isBlankAccount(o Object, live map[string]any) bool {
	return t.Mode.Relocates() && !o.KeepExisting && isDefaultAccount(o) && isUnmodifiedAccount(live)
}

// standIn is the namespace for the dry run of objects whose own namespace does not exist yet.
const standIn = "default"

// tryCreate determines whether a missing object can be created, and adapts it to the volumes that are left.
func (t *dryRun) tryCreate(ctx context.Context, o Object, state namespaceState) (Tried, error) {
	out := Tried{Change: worklist.Created, Body: copyOf(o.Body)}
	namespace := o.Namespace
	switch {
	case state == terminating:
		return skipped(WhyTerminating, namespace), nil
	case state == missing && !t.coming[namespaceOf(o.Ref).ID()]:
		return refused(i18n.Textf("namespace %s does not exist", namespace)), nil
	case state == missing:
		namespace, out.Untested = standIn, o.Bulk
	}
	if why, err := t.checkClaimVolume(ctx, &out, o); err != nil || why != "" {
		return skipped(why, edit.Text(o.Body, "spec", "volumeName")), err
	}
	if shared, err := t.mayGetSourceDirectory(ctx, o); err != nil || shared {
		return skipped(WhySameDirectory, o.SourceClass.Name), err
	}
	if why, err := t.checkSnapshotContent(ctx, &out, o); err != nil || why != "" {
		return skipped(why, ""), err
	}
	for _, claim := range templateClaims(o) {
		if slices.Contains(t.Blocked, claim) {
			return skipped(WhyClaim, claim.Name), nil
		}
	}
	if note, held := Suspend(Object{Ref: o.Ref, Body: out.Body}, t.goneClaimsFor(o)); held {
		out.Notes = append(out.Notes, note)
	}
	if o.Hold != "" && !o.IsClaim() {
		if out.Held = o.Hold; !pause(Object{Ref: o.Ref, Body: out.Body}) {
			return skipped(WhyHeld, ""), nil
		}
	}
	if note, managed := GitOpsNote(out.Body); managed {
		out.Notes = append(out.Notes, note)
	}
	if o.Dependency && o.IsClusterBinding() {
		out.Notes = append(out.Notes, i18n.New("undelete.note.rights",
			"is also restored, because it grants the cluster-wide role %s to service accounts of the namespace",
			edit.Text(o.Body, "roleRef", "name")))
	}
	if isAccountToken(o) {
		out.Notes = append(out.Notes, i18n.Textf("gets a new token: update the clients that have a copy of the old one"))
	}
	if isDefaultAccount(o) { // the control plane may create it first
		out.Change = worklist.Merged
		return out, nil
	}
	return t.post(ctx, o, namespace, out)
}

type namespaceState int

const (
	missing namespaceState = iota + 1
	terminating
	active
)

func (t *dryRun) stateOfNamespace(ctx context.Context, r worklist.Ref) (namespaceState, error) {
	if r.Namespace == "" {
		return active, nil
	}
	return t.namespaces.get(r.Namespace, func() (namespaceState, error) {
		ns, there, err := t.Live(ctx, namespaceOf(r))
		switch {
		case !there:
			return missing, err
		case Terminating(ns):
			return terminating, nil
		}
		return active, nil
	})
}

func namespaceOf(r worklist.Ref) worklist.Ref {
	return worklist.Ref{Version: "v1", Resource: "namespaces", Kind: "Namespace", Name: r.Namespace}
}

func (t *dryRun) goneClaimsFor(o Object) []string {
	if o.template() == nil {
		return nil
	}
	var out []string
	for _, c := range t.Gone {
		if ns, name, _ := strings.Cut(c, "/"); ns == o.Namespace {
			out = append(out, name)
		}
	}
	return out
}

// post dry-runs the creation of an object, dropping addresses and ports that are already in use.
// namespace is where the request is made: the object's own, or standIn.
func (t *dryRun) post(ctx context.Context, o Object, namespace string, out Tried) (Tried, error) {
	r := o.Ref
	if r.Is("/Service") {
		if err := t.releaseTaken(&out); err != nil {
			return out, err
		}
	}
	body := copyOf(out.Body)
	TakeManagers(body)
	gone, err := Link(body, r.Namespace, t.ownerUIDLookup(ctx))
	if err != nil {
		return out, err
	}
	if len(gone) > 0 {
		out.Notes = append(out.Notes, i18n.New("undelete.note.owner-gone", "is restored without its owner %s, which is gone",
			strings.Join(gone, ", ")))
	}
	if out.Untested {
		return out, nil
	}
	inOwnNamespace := namespace == r.Namespace
	if !inOwnNamespace {
		r.Namespace = namespace
		edit.Map(body, "metadata")["namespace"] = namespace
	}
	for { // the API server may reject one allocated field at a time
		_, warnings, err := t.Create(ctx, r.Collection(), body, client.WriteOptions{Manager: t.Manager, Dry: true})
		if fields := DropAllocated(body, err); len(fields) > 0 {
			if strings.Contains(err.Error(), "port is already allocated") { // no Service has it, so it was freed through another API server
				continue
			}
			DropAllocated(out.Body, err)
			out.Notes = append(out.Notes, takenNote(strings.Join(slices.Compact(fields), ", ")))
			continue
		}
		for _, w := range warnings {
			out.Notes = append(out.Notes, i18n.New("undelete.note.warning", "the API server warns: %s", w))
			if strings.HasPrefix(w, "unknown field") {
				out.Invalid = w
			}
		}
		if t.awaitsDependency(o, err) {
			out.Notes = append(out.Notes, i18n.Textf("could not be tested with a dry run, because its dependencies must be restored first"))
			return out, nil
		}
		out.accepted = err == nil && inOwnNamespace
		return interpret(out, err, inOwnNamespace)
	}
}

// noDryRun is how the API server refuses to call a webhook that has side effects.
const noDryRun = "does not support dry run"

// interpret evaluates the response to a dry run. inOwnNamespace is false for the stand-in namespace.
// A rejection there proves nothing, and a name conflict means success, because it is checked last.
func interpret(out Tried, err error, inOwnNamespace bool) (Tried, error) {
	var status *client.StatusError
	switch {
	case err == nil, !inOwnNamespace && client.HasStatus(err, http.StatusConflict):
		return out, nil
	case !errors.As(err, &status):
		return out, err
	}
	isPolicy := strings.Contains(status.Message, "denied") // a policy may apply only to the stand-in
	if status.Code == http.StatusUnprocessableEntity && !isPolicy {
		out.Invalid = status.Message
	}
	if strings.Contains(status.Message, noDryRun) || !inOwnNamespace {
		out.Notes = append(out.Notes, i18n.New("undelete.note.untried",
			"could not be tested with a dry run in its own location, and may be rejected: %s", status.Message))
		return out, nil
	}
	return Tried{Why: WhyRefused, Detail: status.Message, Invalid: out.Invalid}, nil
}

// ownerUIDLookup returns the UID lookup for a dry run. An owner that is yet to be created gets a placeholder.
func (t *dryRun) ownerUIDLookup(ctx context.Context) func(worklist.Ref) (string, bool, error) {
	return func(w worklist.Ref) (string, bool, error) {
		if t.coming[w.ID()] || t.coming[worklist.Need{Group: w.Group, Kind: w.Kind, Namespace: "", Name: w.Name}] {
			return "00000000-0000-0000-0000-000000000000", true, nil
		}
		return t.UID(ctx, w)
	}
}
