package gather

import (
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

func TestDeletedObjectsComeFromTheVaultAfterACompaction(t *testing.T) {
	world := objectstest.New(t)
	world.Backup()
	node := edit.Ref{Resource: "nodes", Name: "n1"}
	deleted, err := world.Client.Delete(t.Context(), node.Key())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := world.Client.Compact(t.Context(), deleted.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	// Another kind of object in etcd's history must not end the search for Nodes.
	system := edit.Ref{Resource: "namespaces", Name: "kube-system"}
	if _, err := world.Client.Delete(t.Context(), system.Key()); err != nil {
		t.Fatal(err)
	}
	fleet, err := world.Fleet(world.Config)
	if err != nil {
		t.Fatal(err)
	}
	defer fleet.Close()
	g := &gathering{w: &workflow.Workflow{Timeout: 3 * time.Minute}, fleet: fleet}
	g.observe(t.Context())
	defer g.vault.close()
	g.Diagnosis = diagnose.Diagnose(g.Facts)

	// The unnamed Ref stands for the workers that salvor.yaml does not list.
	found := g.findDeleted(t.Context(), []edit.Ref{system, {Resource: "nodes", Name: "never-existed"}, {Resource: "nodes"}})
	if len(found) != 2 || found[1].Ref != node || !strings.HasPrefix(found[1].From.String(), "vault:") {
		t.Fatalf("found %+v, want %s from the vault", found, node)
	}

	fleet.Config.Vault.Trusted, fleet.Config.Vault.SigningKey = nil, ""
	err = g.eachStored(t.Context(), found[1].From.String(), []edit.Ref{node}, func(o objects.Object, _ i18n.Text) { t.Errorf("got %+v from an untrusted backup", o) })
	if err == nil || !strings.Contains(err.Error(), "UNTRUSTED") {
		t.Errorf("got %v, want a refusal of the untrusted backup", err)
	}
}
