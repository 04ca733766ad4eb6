package recreate

import "testing"

func TestInstanceLabelCountsOnlyIfArgoWroteTheObject(t *testing.T) {
	for manager, want := range map[string]bool{"argocd-controller": true, "helm": false} {
		o := parseObject(t, "", `{"kind":"ConfigMap","metadata":{"name":"c","labels":{"app.kubernetes.io/instance":"shop"},
			"managedFields":[{"manager":"`+manager+`","operation":"Update"}]}}`)
		Prepare(o)
		if note, got := GitOpsNote(o.Body); got != want {
			t.Errorf("written by %s: got the note %q, want one = %t", manager, note, want)
		}
	}
}
