package browse

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

type selector struct {
	labels labels.Selector
	fields fields.Requirements
}

// fieldsOf returns the field selectors that an API server supports for a built-in kind, besides
// name and namespace (k8s.io/kubernetes pkg/apis/*/v1/conversion.go).
func fieldsOf(r kube.Resource) []string {
	switch r.Group + "/" + r.Name {
	case "/pods":
		return []string{"spec.nodeName", "spec.restartPolicy", "spec.schedulerName", "spec.serviceAccountName", "spec.hostNetwork", "status.phase", "status.podIP", "status.podIPs", "status.nominatedNodeName"}
	case "/events":
		return []string{"involvedObject.kind", "involvedObject.namespace", "involvedObject.name", "involvedObject.uid", "involvedObject.apiVersion",
			"involvedObject.resourceVersion", "involvedObject.fieldPath", "reason", "reportingComponent", "source", "type"}
	case "events.k8s.io/events":
		return []string{"regarding.kind", "regarding.namespace", "regarding.name", "regarding.uid", "regarding.apiVersion", "regarding.resourceVersion", "regarding.fieldPath", "reason", "reportingController", "type"}
	case "/secrets":
		return []string{"type"}
	case "/namespaces":
		return []string{"status.phase"}
	case "/nodes":
		return []string{"spec.unschedulable"}
	case "/services":
		return []string{"spec.clusterIP", "spec.type"}
	case "apps/replicasets", "/replicationcontrollers":
		return []string{"status.replicas"}
	case "batch/jobs":
		return []string{"status.successful"}
	case "certificates.k8s.io/certificatesigningrequests":
		return []string{"spec.signerName"}
	}
	return nil
}

func newSelector(byLabel, byField string, q request) (selector, error) {
	s := selector{}
	var err error
	if s.labels, err = labels.Parse(byLabel); err != nil {
		return s, i18n.Errorf("invalid label selector %q: %w", byLabel, err)
	}
	parsed, err := fields.ParseSelector(byField)
	if err != nil {
		return s, i18n.Errorf("invalid field selector %q: %w", byField, err)
	}
	s.fields = parsed.Requirements()
	for _, r := range s.fields {
		if r.Field != "metadata.name" && r.Field != "metadata.namespace" && !slices.Contains(q.Fields, r.Field) {
			return s, i18n.Errorf("field label not supported: %s; %s can be selected by metadata.name, metadata.namespace, %s", r.Field, q.Name, strings.Join(q.Fields, ", "))
		}
	}
	return s, nil
}

func (s selector) matchesAll() bool { return s.labels.Empty() && len(s.fields) == 0 }

// needsContent reports whether the selector depends on more than an object's key.
func (s selector) needsContent() bool {
	return !s.labels.Empty() || slices.ContainsFunc(s.fields, func(r fields.Requirement) bool { return !strings.HasPrefix(r.Field, "metadata.") })
}

// mayMatch checks only the key and the labels, which is cheaper than decoding the object.
func (s selector) mayMatch(o objects.Object) bool {
	for _, r := range s.fields {
		if r.Field == "metadata.name" && !satisfies(r, o.Name) || r.Field == "metadata.namespace" && !satisfies(r, o.Namespace) {
			return false
		}
	}
	if s.labels.Empty() {
		return true
	}
	seen, err := kube.DecodeBrief(o.Key, o.Stored, true)
	return err != nil || s.labels.Matches(labels.Set(seen.Labels))
}

func (s selector) matches(obj runtime.Object) bool {
	if s.matchesAll() {
		return true
	}
	m, err := meta.Accessor(obj)
	if err != nil || !s.labels.Matches(labels.Set(m.GetLabels())) {
		return false
	}
	var content map[string]any
	for _, r := range s.fields {
		if strings.HasPrefix(r.Field, "metadata.") {
			continue // checked by mayMatch
		}
		value, quick := quickField(obj, r.Field)
		if !quick {
			if content == nil {
				if content, err = api.Map(obj); err != nil {
					return false
				}
			}
			value = fieldOf(content, r.Field)
		}
		if !satisfies(r, value) {
			return false
		}
	}
	return true
}

func satisfies(r fields.Requirement, value string) bool {
	return (r.Operator == selection.NotEquals) != (r.Value == value)
}

// quickField is a fast path for the fields that "kubectl describe" selects by. Pods and events can
// be very numerous.
func quickField(obj runtime.Object, field string) (string, bool) {
	switch o := obj.(type) {
	case *corev1.Pod:
		switch field {
		case "spec.nodeName":
			return o.Spec.NodeName, true
		case "status.phase":
			return string(o.Status.Phase), true
		}
	case *corev1.Event:
		switch field {
		case "involvedObject.kind":
			return o.InvolvedObject.Kind, true
		case "involvedObject.namespace":
			return o.InvolvedObject.Namespace, true
		case "involvedObject.name":
			return o.InvolvedObject.Name, true
		case "involvedObject.uid":
			return string(o.InvolvedObject.UID), true
		}
	}
	return "", false
}

// fieldOf returns the value of a selector field. Some field names differ from the path in the object.
func fieldOf(content map[string]any, path string) string {
	switch path {
	case "source":
		path = "source.component"
	case "status.successful":
		path = "status.succeeded"
	}
	at := edit.Get(content, strings.Split(path, ".")...)
	switch value := at.(type) {
	case nil:
		switch path {
		case "spec.unschedulable", "spec.hostNetwork":
			return "false"
		case "status.replicas", "status.succeeded":
			return "0"
		}
		return ""
	case []any: // status.podIPs
		var all []string
		for _, v := range value {
			all = append(all, edit.Text(v, "ip"))
		}
		return strings.Join(all, ",")
	}
	return fmt.Sprint(at)
}
