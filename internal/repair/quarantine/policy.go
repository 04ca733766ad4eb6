package quarantine

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

const admission = "admissionregistration.k8s.io"

// The annotations of marked objects.
const (
	noteCase = inventory.Mark + "/case"
	noteHeld = inventory.Mark + "/held"
	noteBack = inventory.Mark + "/back"
)

// sharedIdentity is who all controllers are without --use-service-account-credentials.
const sharedIdentity = "system:kube-controller-manager"

// barrier is a wave's admission policy.
type barrier struct {
	wave     Wave
	caseName string
	// now is when it is made; what was created up to old is of the restored data.
	now, old time.Time
	accounts []string
	// jobs are the uids of those that had not ended, volumes the names of all.
	jobs, volumes []string
}

// oneOf asks whether a value is among some. Of more than an expression takes, all are.
func oneOf(value string, all []string) string {
	if text := list(all); len(text) < 60_000 {
		return value + " in " + text
	}
	return "true"
}

// refused is what the wave's controllers may not do, in CEL. It goes by resources, so that
// it holds where they share one identity.
func (b barrier) refused() string {
	const (
		creates = "request.operation == 'CREATE' && "
		storage = "request.resource.resource in ['persistentvolumes', 'persistentvolumeclaims']"
	)
	is := func(resource string) string { return "request.resource.resource == '" + resource + "'" }
	owned := func(by string) string {
		return " && has(object.metadata.ownerReferences) && object.metadata.ownerReferences.exists(o, " + by + ")"
	}
	switch b.wave {
	case Storage:
		return storage + " && (variables.deletes || variables.changes) || " + is("volumeattachments") + " && (variables.deletes || " +
			creates + "has(object.spec.source.persistentVolumeName) && " + oneOf("object.spec.source.persistentVolumeName", b.volumes) + ")"
	case Jobs:
		job := "o.kind == 'Job' && " + oneOf("o.uid", b.jobs)
		return creates + is("jobs") + owned("o.kind == 'CronJob'") + " || " + creates + is("pods") + owned(job) +
			" || variables.deletes && (" + is("jobs") + " || request.userInfo.username != '" + sharedIdentity + "')"
	case Autoscaling:
		return "variables.part == 'scale' && variables.old"
	case Cleanup:
		return "variables.deletes && !(" + is("endpointslices") + ")"
	case Evictions:
		return is("pods") + " && request.operation == 'DELETE'"
	}
	return "false"
}

func list(words []string) string {
	b, _ := json.Marshal(append([]string{}, words...)) // CEL reads JSON's strings
	return string(b)
}

func users(accounts []string) (out []string) {
	for _, a := range accounts {
		out = append(out, "system:serviceaccount:"+strings.Replace(a, "/", ":", 1))
	}
	return out
}

func (b barrier) spec(controllers []string) edit.Object {
	named := func(name, expression string) edit.Object { return edit.Object{"name": name, "expression": expression} }
	rule := func(groups []string, resources ...string) []edit.Object {
		return []edit.Object{{"apiGroups": groups, "apiVersions": []string{"*"}, "operations": []string{"*"}, "resources": resources}}
	}
	probe := "(request.dryRun && has(request.name) && request.name == '" + b.wave.Name() + "')"
	operator := "true"
	if b.wave == Storage { // new claims get their volumes, and drivers their nodes
		operator = "variables.deletes || variables.changes && request.resource.resource.startsWith('persistentvolume')"
	}
	return edit.Object{
		"failurePolicy": "Fail",
		"matchConstraints": edit.Object{"resourceRules": rule([]string{"*"}, "*/*"),
			"excludeResourceRules": rule([]string{"", "events.k8s.io", "coordination.k8s.io"}, "events", "leases", "serviceaccounts/token")},
		"matchConditions": []edit.Object{
			named("held", "request.userInfo.username in "+list(append(users(slices.Concat(controllers, b.accounts)), sharedIdentity))+" || "+probe),
			named("no-status", "!has(request.subResource) || request.subResource != 'status'")},
		"variables": []edit.Object{
			named("part", "has(request.subResource) ? request.subResource : ''"),
			named("old", "oldObject != null && timestamp(oldObject.metadata.creationTimestamp) <= timestamp('"+b.old.UTC().Format(time.RFC3339)+"')"),
			// Who takes a finalizer away deletes.
			named("deletes", "variables.old && (request.operation == 'DELETE' || has(oldObject.metadata.deletionTimestamp))"),
			named("changes", "variables.old && object != null && has(object.spec) && has(oldObject.spec) && object.spec != oldObject.spec")},
		"validations": []edit.Object{{"reason": "Forbidden",
			"expression": "!" + probe + " && !(request.userInfo.username in " + list(users(b.accounts)) + " ? (" + operator + ") : (" + b.refused() + "))",
			"message":    fmt.Sprintf("held by Salvor since case %s: see `salvor quarantine show`, then `salvor quarantine lift %s`", b.caseName, b.wave)}},
	}
}

// edits add the policy and its binding; none where nobody is held.
func (b barrier) edits() []edit.Edit {
	var controllers []string
	for _, c := range b.wave.controllers() {
		controllers = append(controllers, "kube-system/"+c)
	}
	held := strings.Join(slices.Concat(b.wave.controllers(), b.accounts), ", ")
	if held == "" {
		return nil
	}
	object := func(resource, kind string, spec edit.Object) edit.Edit {
		sum := sha256.Sum256([]byte(b.caseName + kind + b.wave.Name()))
		return edit.Edit{Op: edit.Add, Object: edit.Ref{Group: admission, Resource: resource, Name: b.wave.Name()}, Why: i18n.New("edit.holds", b.wave, held),
			Body: edit.Object{"apiVersion": admission + "/v1", "kind": kind, "spec": spec, "metadata": edit.Object{
				"name": b.wave.Name(), "uid": fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16]), "generation": 1,
				"creationTimestamp": b.now.UTC().Format(time.RFC3339),
				"labels":            edit.Object{inventory.Mark: b.wave}, "annotations": edit.Object{noteCase: b.caseName, noteHeld: held}}}}
	}
	return []edit.Edit{object("validatingadmissionpolicies", "ValidatingAdmissionPolicy", b.spec(controllers)),
		object("validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", edit.Object{"policyName": b.wave.Name(), "validationActions": []string{"Deny"}})}
}

// HoldEvictions gives the edits after which Kubernetes evicts no pod from a node that is down.
func HoldEvictions(caseName string, now time.Time) []edit.Edit {
	return barrier{wave: Evictions, caseName: caseName, now: now, old: now}.edits()
}

// Enforced asks an API server whether a wave's policy is in force: it then refuses anybody
// the dry run of an object of its name.
func Enforced(ctx context.Context, c *kube.Client, w Wave) (bool, error) {
	_, _, err := c.Create(ctx, "/api/v1/namespaces/kube-system/configmaps", edit.Object{"metadata": edit.Object{"name": w.Name()}}, kube.Written{Manager: "salvor", Dry: true})
	if kube.Answered(err, http.StatusForbidden) && strings.Contains(err.Error(), "salvor quarantine lift "+string(w)) {
		return true, nil
	}
	return false, err
}
