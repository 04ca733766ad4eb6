package table

import (
	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func admissionregistration() map[string]Kind {
	webhooks := []column{name(), number("Webhooks", "Webhooks indicates the number of webhooks registered in this configuration"), age()}
	parameterKind := text("ParamKind", "ParamKind specifies the kind of resources used to parameterize this policy")
	bindings := []column{
		name(), text("PolicyName", "PolicyName indicates the policy definition which the policy binding binded to"),
		text("ParamRef", "ParamRef indicates the param resource which sets the configuration param"), age(),
	}
	return map[string]Kind{
		"MutatingWebhookConfiguration": kind(func(o *admissionv1.MutatingWebhookConfiguration, now clock) []any {
			return []any{o.Name, int64(len(o.Webhooks)), now.age(o.ObjectMeta)}
		}, webhooks...),
		"ValidatingWebhookConfiguration": kind(func(o *admissionv1.ValidatingWebhookConfiguration, now clock) []any {
			return []any{o.Name, int64(len(o.Webhooks)), now.age(o.ObjectMeta)}
		}, webhooks...),
		"ValidatingAdmissionPolicy": kind(func(o *admissionv1.ValidatingAdmissionPolicy, now clock) []any {
			return []any{o.Name, int64(len(o.Spec.Validations)), formatParamKind(o.Spec.ParamKind), now.age(o.ObjectMeta)}
		}, name(), number("Validations", "Validations indicates the number of validation rules defined in this configuration"), parameterKind, age()),
		"MutatingAdmissionPolicy": kind(func(o *admissionv1.MutatingAdmissionPolicy, now clock) []any {
			return []any{o.Name, int64(len(o.Spec.Mutations)), formatParamKind(o.Spec.ParamKind), now.age(o.ObjectMeta)}
		}, name(), number("Mutations", "Mutation indicates the number of mutations rules defined in this configuration"), parameterKind, age()),
		"ValidatingAdmissionPolicyBinding": kind(func(o *admissionv1.ValidatingAdmissionPolicyBinding, now clock) []any {
			p := deref(o.Spec.ParamRef, admissionv1.ParamRef{})
			return []any{o.Name, o.Spec.PolicyName, formatParamRef(p.Namespace, p.Name, p.Selector), now.age(o.ObjectMeta)}
		}, bindings...),
		"MutatingAdmissionPolicyBinding": kind(func(o *admissionv1.MutatingAdmissionPolicyBinding, now clock) []any {
			p := deref(o.Spec.ParamRef, admissionv1.ParamRef{})
			return []any{o.Name, o.Spec.PolicyName, formatParamRef(p.Namespace, p.Name, p.Selector), now.age(o.ObjectMeta)}
		}, bindings...),
	}
}

func formatParamKind(k *admissionv1.ParamKind) string {
	if k == nil {
		return "<unset>"
	}
	return k.APIVersion + "/" + k.Kind
}

// formatParamRef formats a policy binding's parameter reference, which is a name or a selector.
func formatParamRef(namespace, name string, selector *metav1.LabelSelector) string {
	switch {
	case name != "" && namespace != "":
		return namespace + "/" + name
	case name != "":
		return "*/" + name
	case selector != nil:
		return selector.String()
	}
	return "<unset>"
}
