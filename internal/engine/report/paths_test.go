package report

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// An abbreviated path keeps the part that distinguishes it from the plan's other paths.
func TestPathsAreAbbreviated(t *testing.T) {
	const name = "20261121-031502-prod-k3f9"
	move := func(from string) plan.Step {
		return plan.Step{Action: action.SetAside{From: from, To: from + ".salvor-" + name}}
	}
	for _, k := range []struct{ a, b, text, want string }{
		{"/var/lib/etcd", "/srv/etcd2", "to /var/lib/etcd.salvor-" + name + ".new", "to /var/lib/etcd.salvor-…k3f9.new"},
		{"/tmp/a-long-folder/hosts/m1/etcd", "/tmp/a-long-folder/hosts/m2/etcd", "/tmp/a-long-folder/hosts/m1/etcd/member", "…/m1/etcd/member"},
		{"/tmp/a-long-folder/hosts/m1/etcd", "/etc/kubernetes", "/tmp/a-long-folder/hosts/m1/etcd", "/tmp/a-long-folder/hosts/m1/etcd"},
		{"/tmp/a-long-folder/hosts/m1/etcd", "/tmp/a-long-folder/hosts2/m2/etcd", "/tmp/a-long-folder/hosts/x", "/tmp/a-long-folder/hosts/x"},
	} {
		p := PathsOf(plan.Plan{Case: name, Steps: []plan.Step{move(k.a), move(k.b)}})
		if got := p.Short(k.text); got != k.want {
			t.Errorf("%s and %s: %q, want %q", k.a, k.b, got, k.want)
		}
	}
}
