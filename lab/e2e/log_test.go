package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// TestLastSecond runs agent pods that ship the raft log. It restores a namespace from just before
// its deletion, then wipes all three data dirs. No write that had been shipped may be lost.
func TestLastSecond(t *testing.T) {
	b := newBench(t)
	v := b.vault()
	b.append("  log: {every: 1s}\n  identity: " + v.key + "\n")
	v.startAgents()
	current := func() error {
		if out, said, err := b.try("salvor", "vault", "status"); err != nil {
			return fmt.Errorf("%w: %s%s", err, out, said)
		}
		return nil
	}
	b.until("the shipped log to be up to date", current)
	v.undoMistake()

	old := b.ledger.acknowledged()
	v.deletionShipped("marker") // and with it every earlier write
	b.wipeDataDirs(b.controlPlanes()...)
	b.ledger.close()
	v.awaitCandidate("vault:newest@end", nil)
	b.recover()
	lost, err := b.ledger.lost()
	if err != nil || len(old) == 0 || slices.ContainsFunc(lost, func(name string) bool { return slices.Contains(old, name) }) {
		t.Errorf("want none of %d shipped objects lost, got lost objects %v (error: %v)", len(old), lost, err)
	}
	b.logMeasurement("%d of %d objects are lost", len(lost), len(b.ledger.names))
	b.until("the new timeline to be up to date", current)
}

// deletionShipped creates a namespace with a ConfigMap of the same name, deletes it, and
// waits until the timeline of the shipped log shows that.
func (v *testVault) deletionShipped(name string) {
	v.kubectl("create namespace " + name)
	v.kubectl("-n " + name + " create configmap " + name)
	v.kubectl("delete namespace " + name + " --timeout=6m")
	v.until("the deletion in the timeline", func() error {
		if out, _, err := v.try("salvor", "timeline"); err != nil || !strings.Contains(out, "delete/namespaces/"+name) {
			return errors.Join(errors.New("the timeline does not list the deletion"), err)
		}
		return nil
	})
}

// undoMistake deletes a namespace that is in no backup, and restores it from the shipped log.
func (v *testVault) undoMistake() {
	const name = "mistake"
	const path = "/api/v1/namespaces/" + name
	v.deletionShipped(name)
	v.run("salvor", "undelete", "--source", "vault:newest@delete/namespaces/"+name, "--all-in", name, "--yes")
	if err := v.api(http.MethodGet, path+"/configmaps/"+name, nil, nil); err != nil {
		v.Errorf("the namespace's ConfigMap was not restored: %v", err)
	}
}
