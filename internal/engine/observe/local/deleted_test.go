package local

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/captured"
	"github.com/salvor-project/salvor/test/wait"
)

// checkDeletions deletes a namespace and a CRD that a backup contains, through the API, and checks that
// both are reported once they are gone.
func (c *controlPlane) checkDeletions() {
	c.t.Helper()
	const namespaces, definitions = "/api/v1/namespaces", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	conf := filepath.Join(c.root, "etc/kubernetes/super-admin.conf")
	c.write("/etc/kubernetes/super-admin.conf", []byte(c.tokenConfig(c.token)))
	defer func() {
		if err := os.Remove(conf); err != nil {
			c.t.Error(err)
		}
	}()
	namespace := func(name string) {
		c.t.Helper()
		c.mustRequest(http.MethodPost, namespaces, `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"`+name+`"}}`)
	}
	namespace("shop")
	namespace("ending") // and already being deleted when the backup is made
	c.mustRequest(http.MethodDelete, namespaces+"/ending", "")
	c.mustRequest(http.MethodPost, definitions, `{"kind":"CustomResourceDefinition","apiVersion":"apiextensions.k8s.io/v1","metadata":{"name":"orders.example.com"},
		"spec":{"group":"example.com","scope":"Namespaced","names":{"kind":"Order","plural":"orders"},"versions":[{"name":"v1","served":true,"storage":true,
		"schema":{"openAPIV3Schema":{"type":"object"}}}]}}`)
	place := c.snapshot("kept.db")
	namespace("made-since")
	both := []rules.Code{rules.NamespaceDeleted, rules.CRDDeleted}
	none := func(when string) {
		c.t.Helper()
		for _, code := range both {
			if d := diagnose.Diagnose(c.clusterFacts(place)); hasFinding(d, code) {
				c.t.Errorf("%s: unexpected finding %s in: %v", when, code, codesOf(d))
			}
		}
	}
	none("nothing is gone")
	c.mustRequest(http.MethodDelete, namespaces+"/shop", "")
	none("the namespace is still terminating")
	for _, name := range []string{"shop", "ending"} { // as the namespace controller does at the end
		c.mustRequest(http.MethodPut, namespaces+"/"+name+"/finalize", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"`+name+`"},"spec":{"finalizers":[]}}`)
	}
	c.mustRequest(http.MethodDelete, definitions+"/orders.example.com", "")
	wait.For(c.t, "the CRD to be deleted", func() bool { return c.ask(http.MethodGet, definitions+"/orders.example.com", "") != nil })
	f := c.clusterFacts(place)
	d := diagnose.Diagnose(f)
	for code, want := range map[rules.Code]string{rules.NamespaceDeleted: "has namespace shop,", rules.CRDDeleted: "has CRD orders.example.com,"} {
		i := slices.IndexFunc(d.Findings, func(f rules.Finding) bool { return f.Code == code })
		if i < 0 || len(d.Findings[i].Evidence) != 1 || !strings.Contains(d.Findings[i].Evidence[0], want) || d.Findings[i].Confidence != rules.Possible {
			c.t.Errorf("%s: %v %+v", code, codesOf(d), f.Hosts[0].Node.Objects)
		}
	}
	if !slices.ContainsFunc(d.Allowed, func(a diagnose.Advice) bool { return a.Action == diagnose.ActExtract }) {
		c.t.Errorf("allowed: %+v", d.Allowed)
	}
	c.captureAs(captured.Fixture{Code: rules.NamespaceDeleted, Cause: rules.BackupIncomplete, Also: []rules.Code{rules.CRDDeleted, rules.BackupSameDisk, rules.BackupNeverProven}, Facts: f})
}
