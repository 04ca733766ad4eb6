package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/test/apiserver"
)

// TestIntegrationUndeleteContext restores into a context with a credential plugin. Resume and rollback
// must stay with that context, and KUBECONFIG alone must select nothing.
func TestIntegrationUndeleteContext(t *testing.T) {
	s, other := newAPIFixture(t), apiserver.Start(t)
	there := apiFixture{s.etcdFixture, other.Client(t), other.Etcd, other}
	settings := worklist.Ref{Version: "v1", Resource: "configmaps", Kind: "ConfigMap", Namespace: "default", Name: "settings"}
	s.create(`/api/v1/namespaces/default/configmaps {"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"settings"}}`)
	s.remove(settings)
	expect := func(when string, wantOwn, wantOther bool) {
		t.Helper()
		_, own := s.get(settings)
		if _, other := there.get(settings); own != wantOwn || other != wantOther {
			t.Fatalf("%s: the ConfigMap is in the own cluster: %v, in the other: %v; want %v and %v", when, own, other, wantOwn, wantOther)
		}
	}
	dir := filepath.Dir(other.Kubeconfig)
	check(t, os.WriteFile(filepath.Join(dir, "plugin"), []byte(`#!/bin/sh
echo '{"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential", "status": {"token": "secret-of-the-test"}}'`), 0o700))
	staging := filepath.Join(dir, "staging.conf")
	check(t, os.WriteFile(staging, fmt.Appendf(nil, `current-context: staging
contexts: [{name: staging, context: {cluster: staging, user: plugin}}]
clusters: [{name: staging, cluster: {server: %q, certificate-authority: ca.crt}}]
users: [{name: plugin, user: {exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: ./plugin}}}]`, other.URL), 0o600))

	t.Setenv("KUBECONFIG", s.server.Kubeconfig+":"+staging)
	s.salvor(exit.Usage, "undelete", "cm/settings", "--context", "", "--yes")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &strings.Builder{}, Err: &strings.Builder{}}, Version: "dev", StepHook: func(p run.Point, _ plan.StepID) {
		if p == run.AfterStarted {
			stop()
		}
	}}
	if code := execute(ctx, sess, []string{"undelete", "cm/settings", "--context", "staging", "--yes", "-c", s.at("salvor.yaml"), "--cases", s.at("cases")}); code == exit.OK {
		t.Fatal("undelete was not interrupted")
	}

	t.Setenv("KUBECONFIG", s.server.Kubeconfig)
	s.salvor(exit.OK, "resume")
	expect("after resume", false, true)
	cases, err := os.ReadDir(s.at("cases"))
	check(t, err)
	s.salvor(exit.OK, "rollback", cases[0].Name(), "--yes")
	expect("after rollback", false, false)

	t.Setenv("KUBECONFIG", staging)
	s.salvor(exit.OK, "undelete", "cm/settings", "--yes")
	expect("with only KUBECONFIG", true, false)
}
