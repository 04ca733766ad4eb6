package objects

import "testing"

func TestVeleroKeys(t *testing.T) {
	for name, want := range map[string]string{
		"resources/pods/namespaces/shop/web.json":                                                       "/registry/pods/shop/web",
		"./resources/deployments.apps/namespaces/shop/web.json":                                         "/registry/deployments/shop/web",
		"resources/nodes/cluster/n1.json":                                                               "/registry/minions/n1",
		"resources/clusterroles.rbac.authorization.k8s.io/cluster/a:b.json":                             "/registry/clusterroles/a:b",
		"resources/widgets.example.com/namespaces/shop/gear.json":                                       "/registry/example.com/widgets/shop/gear",
		"resources/widgets.example.com/v1-preferredversion/namespaces/shop/gear.json":                   "/registry/example.com/widgets/shop/gear",
		"resources/customresourcedefinitions.apiextensions.k8s.io/v1beta1/cluster/widgets.example.json": "/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example",
		"resources/pods/namespaces/shop/web.txt":                                                        "",
		"resources/pods/elsewhere/web.json":                                                             "",
		"resources/pods/namespaces/web.json":                                                            "",
		"metadata/version":                                                                              "",
		"resources/pods/v1":                                                                             "",
	} {
		if got, _, ok := veleroKey(name); got != want || ok != (want != "") {
			t.Errorf("%s: %q, %v, want %q", name, got, ok, want)
		}
	}
}
