package rpc

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/transport"
)

func TestPeerMethodsUseOwnConfiguration(t *testing.T) {
	own := cluster.Config{Hosts: []cluster.Host{{Name: "a", StateDir: t.TempDir()}}, Heal: cluster.Heal{May: []cluster.Repair{cluster.ReplaceMember}}}
	theirs := cluster.Config{Hosts: []cluster.Host{{Name: "a", StateDir: "/other"}}, Heal: cluster.Heal{May: cluster.Repairs()}}
	all := Methods("")
	all["do"] = func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) { return true, nil }
	some := ForPeers(all, "do", own, "a")
	lets := func(caseName string, a action.Action) bool {
		p, _ := NewActionParams(theirs, "a", caseName, a)
		raw, _ := json.Marshal(p)
		_, err := some["do"](t.Context(), bytes.Replace(raw, []byte(`"config"`), []byte(`"Config"`), 1), nil)
		return err == nil
	}
	var got []action.Kind
	for _, a := range action.Each() {
		if lets("c", a) {
			got = append(got, a.Kind())
		}
	}
	if fmt.Sprint(got) != "[remove-member add-learner promote-learner await-quorum canary check-token reset-registration await-api await-nodes await-balancer]" || some[methodBundle] != nil || some[methodKeys] != nil {
		t.Errorf("a peer may run %v and call %v, want only the member actions and no secrets", got, some)
	}
	if lets("c", action.CheckToken{DB: "/other.db"}) || lets("c", action.CheckToken{Token: action.TokenRef{File: "/other"}}) {
		t.Error("a peer may check a token with a file of its choice, want only the server's own files")
	}
	dir := own.Hosts[0].StateDir
	if !lets("c", action.SaveSnapshot{Out: dir + "/cases/c/before.db"}) || lets("..", action.SaveSnapshot{Out: dir + "/before.db"}) || lets("c", action.SaveSnapshot{Out: "/other/cases/c/before.db"}) {
		t.Error("want a snapshot to be allowed in the case directory, and nowhere else")
	}
}

func TestAgentsInspectOnlyVaultDirectories(t *testing.T) {
	dir := t.TempDir()
	own := cluster.Config{Vault: &cluster.Vault{Targets: []cluster.VaultTarget{{Dir: dir}}}}
	inspect := AgentMethods("", func() cluster.Config { return own })[methodStorage]
	for path, allowed := range map[string]bool{dir: true, t.TempDir(): false} {
		if _, err := inspect(t.Context(), fmt.Appendf(nil, `{"dir": %q}`, path), nil); (err == nil) != allowed {
			t.Errorf("%s: got %v, want success %t", path, err, allowed)
		}
	}
}
