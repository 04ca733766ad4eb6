package recreate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// AdmitsPods reports whether o is a webhook configuration or an admission policy that sees new pods.
func AdmitsPods(o Object) bool {
	if !o.IsAdmission() {
		return false
	}
	rules := edit.List(o.Body, "spec", "matchConstraints", "resourceRules")
	for _, hook := range edit.List(o.Body, "webhooks") {
		rules = slices.Concat(rules, edit.List(hook, "rules"))
	}
	return slices.ContainsFunc(rules, func(rule any) bool {
		covers := func(field, value string) bool {
			return slices.ContainsFunc(edit.List(rule, field), func(v any) bool { return v == value || v == "*" || v == "*/*" })
		}
		return covers("apiGroups", "") && covers("resources", "pods") && covers("operations", "CREATE")
	})
}

// CalledServices returns the Services behind a webhook configuration or an APIService.
func CalledServices(o Object) (all []worklist.Need) {
	add := func(service map[string]any) {
		if service != nil {
			all = append(all, worklist.Need{Group: "", Kind: "Service", Namespace: edit.Text(service, "namespace"), Name: edit.Text(service, "name")})
		}
	}
	if o.Is("apiregistration.k8s.io/APIService") {
		add(edit.Map(o.Body, "spec", "service"))
	} else if o.IsAdmission() {
		for _, hook := range edit.List(o.Body, "webhooks") {
			add(edit.Map(hook, "clientConfig", "service"))
		}
	}
	return all
}

// WebhookAdvice says how to get past the webhook that, according to an API server's message, did not
// respond. It is zero for any other message.
func (a *API) WebhookAdvice(ctx context.Context, message string) i18n.Text {
	_, rest, found := strings.Cut(message, `failed calling webhook "`)
	if !found {
		return i18n.Text{}
	}
	name, _, _ := strings.Cut(rest, `"`)
	for _, resource := range []string{"mutatingwebhookconfigurations", "validatingwebhookconfigurations"} {
		all, _ := a.webhooks.get(resource, func() ([]map[string]any, error) { // a failure only costs the advice
			all, err := a.List(ctx, worklist.Ref{Group: worklist.AdmissionGroup, Version: "v1", Resource: resource}.Collection())
			return all, ignoreForbidden(err)
		})
		for _, o := range all {
			if edit.Get(o, "webhooks", "name="+name) != nil {
				bypass := fmt.Sprintf(`{"webhooks":[{"name":%q,"failurePolicy":"Ignore"}]}`, name)
				return i18n.Textf("The webhook %s is down. Start its server, or bypass it and set Fail again afterwards:\n  kubectl patch %s %s -p %s",
					name, resource, cmdline.QuoteShell(edit.Text(o, "metadata", "name")), cmdline.QuoteShell(bypass))
			}
		}
	}
	return i18n.Text{}
}
