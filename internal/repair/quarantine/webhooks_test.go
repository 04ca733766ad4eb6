package quarantine

import (
	"encoding/json"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

func TestLiftClosesWebhooksThatWereBypassedOneAfterAnother(t *testing.T) {
	s := store{}
	s.put(edit.Ref{Group: admission, Resource: "validatingwebhookconfigurations", Name: "policy"}, "ValidatingWebhookConfiguration",
		`"webhooks":[{"name":"a","failurePolicy":"Fail"},{"name":"b","failurePolicy":"Fail"}]`)
	for _, name := range []string{"a", "b"} {
		var o edit.Object
		if err := json.Unmarshal(s[webhook], &o); err != nil {
			t.Fatal(err)
		}
		hook := cluster.Webhook{Object: "ValidatingWebhookConfiguration/policy", Name: name, Bypassed: edit.Text(o, "metadata", "annotations", annotationUndo)}
		s.apply(t, IgnoreWebhooks([]cluster.Webhook{hook}, present().Now))
		s.expect(t, "Ignore", webhook, "webhooks", "name="+name, "failurePolicy")
	}
	s.lift(t, "all")
	for _, name := range []string{"a", "b"} {
		s.expect(t, "Fail", webhook, "webhooks", "name="+name, "failurePolicy")
	}
}
