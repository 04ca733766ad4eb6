package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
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
	v.undoMistake(current)

	old := b.ledger.acknowledged()
	time.Sleep(2 * time.Second)
	b.loses(b.planes()...)
	b.ledger.close()
	v.offers("vault:newest@end", nil)
	b.recover()
	lost, err := b.ledger.lost()
	if err != nil || len(old) == 0 || slices.ContainsFunc(lost, func(name string) bool { return slices.Contains(old, name) }) {
		t.Errorf("of %d objects that were two seconds old some are lost: %v, %v", len(old), lost, err)
	}
	t.Logf("%d of %d objects are lost", len(lost), len(b.ledger.names))
	b.until("the new timeline is current", current)
}

// undoMistake deletes a namespace that no backup holds, and brings it back from the log.
func (v *safe) undoMistake(current func() error) {
	name := fmt.Sprint("mistake-", time.Now().Unix())
	path := "/api/v1/namespaces/" + name
	named := map[string]any{"metadata": map[string]any{"name": name}}
	for _, err := range []error{v.api(http.MethodPost, "/api/v1/namespaces", named, nil), v.api(http.MethodPost, path+"/configmaps", named, nil), v.api(http.MethodDelete, path, nil, nil)} {
		if err != nil {
			v.Fatal(err)
		}
	}
	v.until("the namespace is gone", func() error {
		if err := v.api(http.MethodGet, path, nil, nil); err == nil || !missing(err) {
			return fmt.Errorf("not yet: %w", err)
		}
		return current()
	})
	out := v.run("salvor", "timeline")
	if v.Logf("%s", out); !strings.Contains(out, "delete/namespaces/"+name) {
		v.Error("the timeline does not show the deletion")
	}
	v.run("salvor", "undelete", "--from", "vault:newest@delete/namespaces/"+name, "--all-in", name, "--yes")
	if err := v.api(http.MethodGet, path+"/configmaps/"+name, nil, nil); err != nil {
		v.Errorf("what the namespace held is not back: %v", err)
	}
}
