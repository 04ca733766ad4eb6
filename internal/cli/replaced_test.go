package cli

import (
	"os"
	"testing"

	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/test/wait"
)

// startEmpty deletes all data dirs and starts the members again, as a kubelet would. An API
// server would then create kube-system with a new UID.
func (k *keeping) startEmpty(uid string) {
	k.t.Helper()
	check(k.t, k.cluster.KillAll())
	for _, m := range k.cluster.Config().Members {
		check(k.t, os.RemoveAll(m.DataDir))
	}
	check(k.t, k.cluster.Start(wait.Context(k.t)))
	client, err := k.cluster.Client()
	check(k.t, err)
	defer client.Close()
	_, err = client.Put(wait.Context(k.t), "/registry/namespaces/kube-system", `{"kind":"Namespace","apiVersion":"v1","metadata":{"name":"kube-system","uid":"`+uid+`"}}`)
	check(k.t, err)
}

func TestAnEmptyReplacementIsDataLoss(t *testing.T) {
	k := newKeeping(t)
	k.must(codeOK, "vault", "init")
	k.startEmpty("first")
	k.backUp(codeOK)
	k.startEmpty("rebuilt on purpose")
	k.marker("real")
	k.must(codeOK, "backup", "--new-cluster")
	k.must(codeOK, "recover", "--yes").says(t, "nothing to recover")

	k.startEmpty("accident")
	k.backUp(codeFindings)
	k.backUp(codeFindings) // a second backup does not make it the real cluster
	var d diagnose.Diagnosis
	k.document(codeFindings, &d, "diagnose")
	if !d.Replaced() || d.Level.Data != diagnose.D2 {
		t.Fatalf("level %s: %s", d.Level, d.Summary)
	}
	k.must(codeStopped, "recover", "--accept-loss", "1000000")
	k.must(codeStopped, "restore", "vault:newest").says(t, "fetching backup "+d.Candidates[0].ID[len("vault:"):])
	k.must(codeOK, "recover", "--accept-loss", "unknown")
	if got := k.marker(""); got != "real" {
		t.Errorf("the marker is %q after the recovery", got)
	}
}
