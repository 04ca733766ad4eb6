package quarantine

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

const admission = "admissionregistration.k8s.io"

// The annotations on objects in quarantine.
const (
	annotationCase = inventory.QuarantineLabel + "/case"
	annotationHeld = inventory.QuarantineLabel + "/held"
	annotationUndo = kube.QuarantineUndo
)

// sharedIdentity is the user name of all controllers without --use-service-account-credentials.
const sharedIdentity = "system:kube-controller-manager"

type admissionPolicy struct {
	wave     Wave
	caseName string
	// now is the policy's creation time. Objects created up to restoredUntil count as restored data.
	now, restoredUntil time.Time
	accounts           []string
	// jobs are the UIDs of the unfinished Jobs, and volumes the names of all PersistentVolumes.
	jobs, volumes []string
	// helm also denies the Jobs of HelmCharts, whoever creates them.
	helm bool
}

// oneOf returns a CEL expression that tests whether value is in all. If the list is too long for an
// expression, it matches every value.
func oneOf(value string, all []string) string {
	if text := celList(all); len(text) < 60_000 {
		return value + " in " + text
	}
	return "true"
}

// deniedExpression returns the CEL expression for what the wave's controllers may not do. It matches on
// resources, so that it also works if the controllers share one identity.
func (b admissionPolicy) deniedExpression() string {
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

func celList(words []string) string {
	b, _ := json.Marshal(append([]string{}, words...)) // JSON strings are valid CEL
	return string(b)
}

func accountUserNames(accounts []string) (out []string) {
	for _, a := range accounts {
		out = append(out, "system:serviceaccount:"+strings.Replace(a, "/", ":", 1))
	}
	return out
}

// spec returns the ValidatingAdmissionPolicy's spec, which restricts the controllers and b.accounts.
func (b admissionPolicy) spec(controllers []string) edit.Object {
	named := func(name, expression string) edit.Object { return edit.Object{"name": name, "expression": expression} }
	rule := func(groups []string, resources ...string) []edit.Object {
		return []edit.Object{{"apiGroups": groups, "apiVersions": []string{"*"}, "operations": []string{"*"}, "resources": resources}}
	}
	probe := "(request.dryRun && has(request.name) && request.name == '" + b.wave.Name() + "')"
	deniedToAll := probe
	if b.helm {
		deniedToAll = "(" + probe + " || " + createsHelmJob + ")"
	}
	deniedToAccounts := "true"
	if b.wave == Storage { // still let drivers provision new PVCs and register nodes
		deniedToAccounts = "variables.deletes || variables.changes && request.resource.resource.startsWith('persistentvolume')"
	}
	return edit.Object{
		"failurePolicy": "Fail",
		"matchConstraints": edit.Object{"resourceRules": rule([]string{"*"}, "*/*"),
			"excludeResourceRules": rule([]string{"", "events.k8s.io", "coordination.k8s.io"}, "events", "leases")},
		"matchConditions": []edit.Object{
			named("held", "request.userInfo.username in "+celList(append(accountUserNames(slices.Concat(controllers, b.accounts)), sharedIdentity))+" || "+deniedToAll),
			named("no-status", "!has(request.subResource) || request.subResource != 'status'")},
		"variables": []edit.Object{
			named("part", "has(request.subResource) ? request.subResource : ''"),
			named("old", "oldObject != null && timestamp(oldObject.metadata.creationTimestamp) <= timestamp('"+b.restoredUntil.UTC().Format(time.RFC3339)+"')"),
			// Removing a finalizer counts as deleting.
			named("deletes", "variables.old && (request.operation == 'DELETE' || has(oldObject.metadata.deletionTimestamp))"),
			named("changes", "variables.old && object != null && has(object.spec) && has(oldObject.spec) && object.spec != oldObject.spec")},
		"validations": []edit.Object{{"reason": "Forbidden",
			"expression": "!" + deniedToAll + " && !(request.userInfo.username in " + celList(accountUserNames(b.accounts)) + " ? (" + deniedToAccounts + ") : (" + b.deniedExpression() + "))",
			// Enforced recognizes this message by the lift command in it.
			"message": fmt.Sprintf("held by Salvor since case %s: see `salvor quarantine show`, then `salvor quarantine lift %s`", b.caseName, b.wave)}},
	}
}

// edits returns the edits that add the policy and its binding, or nil if the wave suspends nothing.
func (b admissionPolicy) edits() []edit.Edit {
	var controllers []string
	for _, c := range b.wave.controllers() {
		controllers = append(controllers, "kube-system/"+c)
	}
	names := slices.Concat(b.wave.controllers(), b.accounts)
	if b.helm {
		names = append(names, helmCharts)
	}
	held := strings.Join(names, ", ")
	if held == "" {
		return nil
	}
	object := func(resource, kind string, spec edit.Object) edit.Edit {
		sum := sha256.Sum256([]byte(b.caseName + kind + b.wave.Name()))
		return edit.Edit{Op: edit.Add, Object: edit.Ref{Group: admission, Resource: resource, Name: b.wave.Name()},
			Why: i18n.New("edit.holds", "Suspends %s: %s.", b.wave, held),
			Body: edit.Object{"apiVersion": admission + "/v1", "kind": kind, "spec": spec, "metadata": edit.Object{
				"name": b.wave.Name(), "uid": fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16]), "generation": 1,
				"creationTimestamp": b.now.UTC().Format(time.RFC3339),
				"labels":            edit.Object{inventory.QuarantineLabel: b.wave}, "annotations": edit.Object{annotationCase: b.caseName, annotationHeld: held}}}}
	}
	return []edit.Edit{object("validatingadmissionpolicies", "ValidatingAdmissionPolicy", b.spec(controllers)),
		object("validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", edit.Object{"policyName": b.wave.Name(), "validationActions": []string{"Deny"}})}
}

// HoldEvictions returns the edits that stop Kubernetes from evicting pods from nodes that are down.
func HoldEvictions(caseName string, now time.Time) []edit.Edit {
	return admissionPolicy{wave: Evictions, caseName: caseName, now: now, restoredUntil: now}.edits()
}
