package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// TestLastSecond has the agents ship the log from their pods. A namespace comes back
// from before its deletion; then all three disks are lost, and with them a second.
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
	b.until("the log is current", current)
	v.undoMistake()

	old := b.ledger.acknowledged()
	v.deletionShipped("marker") // and with it every earlier write
	b.loses(b.planes()...)
	b.ledger.close()
	v.offers("vault:newest@end", nil)
	b.recover()
	lost, err := b.ledger.lost()
	if err != nil || len(old) == 0 || slices.ContainsFunc(lost, func(name string) bool { return slices.Contains(old, name) }) {
		t.Errorf("of %d objects that had been shipped some are lost: %v, %v", len(old), lost, err)
	}
	b.figure("%d of %d objects are lost", len(lost), len(b.ledger.names))
	b.until("the new timeline is current", current)
}

// deletionShipped creates a namespace with a ConfigMap of the same name, deletes it, and
// waits until the timeline of the shipped log shows that.
func (v *safe) deletionShipped(name string) {
	v.kubectl("create namespace " + name)
	v.kubectl("-n " + name + " create configmap " + name)
	v.kubectl("delete namespace " + name + " --timeout=6m")
	v.until("the deletion in the timeline", func() error {
		if out, _, err := v.try("salvor", "timeline"); err != nil || !strings.Contains(out, "delete/namespaces/"+name) {
			return errors.Join(errors.New("it is not there"), err)
		}
		return nil
	})
}

// undoMistake deletes a namespace that no backup holds, and brings it back from the log.
func (v *safe) undoMistake() {
	const name = "mistake"
	const path = "/api/v1/namespaces/" + name
	v.deletionShipped(name)
	v.run("salvor", "undelete", "--from", "vault:newest@delete/namespaces/"+name, "--all-in", name, "--yes")
	if err := v.api(http.MethodGet, path+"/configmaps/"+name, nil, nil); err != nil {
		v.Errorf("what the namespace held is not back: %v", err)
	}
}
