package quarantine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"sigs.k8s.io/yaml"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/wait"
)

// liveCluster is a real API server whose etcd the test edits, as a recovery edits a data dir.
type liveCluster struct {
	*testing.T
	server apiserver.Server
	admin  *client.Client
	db     *clientv3.Client
}

func (c *liveCluster) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *liveCluster) fill(s apiserver.Server) {
	text, err := os.ReadFile("testdata/controllers.yaml")
	var all []map[string]edit.Object
	c.check(errors.Join(err, yaml.Unmarshal(text, &all)))
	c.admin = s.Client(c)
	for _, one := range all {
		for path, o := range one {
			wait.For(c, "an object in "+path, func() bool {
				_, err = c.admin.Do(c.Context(), http.MethodPost, path, o, nil)
				return !client.HasStatus(err, http.StatusNotFound) // until its CRD is established
			})
			c.check(err)
		}
	}
}

func (c *liveCluster) stored() store {
	all, err := c.db.Get(c.Context(), kube.Root, clientv3.WithPrefix())
	c.check(err)
	s := store{}
	for _, kv := range all.Kvs {
		s[string(kv.Key)] = kv.Value
	}
	return s
}

// change writes what f changes in the stored objects back to etcd.
func (c *liveCluster) change(f func(store)) {
	before := c.stored()
	after := maps.Clone(before)
	f(after)
	var ops []clientv3.Op
	for key, value := range after {
		if !bytes.Equal(before[key], value) {
			ops = append(ops, clientv3.OpPut(key, string(value)))
		}
		delete(before, key)
	}
	for key := range before {
		ops = append(ops, clientv3.OpDelete(key))
	}
	_, err := c.db.Txn(c.Context()).Then(ops...).Commit()
	c.check(err)
}

// login returns a client with a token of a service account. It impersonates the user as, if that is set.
func (c *liveCluster) login(account, as string) *client.Client {
	namespace, name, _ := strings.Cut(account, "/")
	accounts := edit.Ref{Resource: "serviceaccounts", Namespace: namespace}.Collection()
	_, _ = c.admin.Do(c.Context(), http.MethodPost, accounts, edit.Object{"metadata": edit.Object{"name": name}}, nil) // it may exist
	var issued struct{ Status struct{ Token string } }
	_, err := c.admin.Do(c.Context(), http.MethodPost, accounts+"/"+name+"/token", edit.Object{}, &issued)
	c.check(err)
	own := c.server
	text, err := os.ReadFile(own.Kubeconfig)
	own.Kubeconfig += "." + name
	text = bytes.Replace(text, []byte(apiserver.AdminToken), fmt.Appendf(nil, "%s, as: %q", issued.Status.Token, as), 1)
	c.check(errors.Join(err, os.WriteFile(own.Kubeconfig, text, 0o600)))
	return own.Client(c)
}

func TestIntegrationQuarantineHoldsControllers(t *testing.T) {
	apiserver.Each(t, testControllersAreHeld, apiserver.V1_23, apiserver.Upgraded)
}

func testControllersAreHeld(t *testing.T, v apiserver.Version) {
	c := &liveCluster{T: t}
	c.server = v.Start(t, filepath.Join(t.TempDir(), "etcd"), c.fill)
	var err error
	c.db, err = clientv3.New(clientv3.Config{Endpoints: []string{c.server.Etcd}})
	c.check(err)
	defer c.db.Close()

	const tenant, settings = "system:serviceaccount:default:tenant", "PATCH /api/v1/namespaces/default/configmaps/settings"
	const token = "POST /api/v1/namespaces/default/serviceaccounts/tenant/token"
	requests := []struct {
		name    string
		by      *client.Client
		request string
		held    bool
	}{
		{"Flux as a tenant", c.login("default/kustomize-controller", tenant), settings, true},
		{"another cluster's Argo CD as a tenant", c.login("kube-system/argocd-manager", tenant), settings, true},
		{"an operator as a tenant", c.login("default/installer", tenant), settings, true},
		{"kapp-controller's token request", c.login("default/kapp-controller", ""), token, true},
		{"an operator's token request", c.login("default/token-operator", ""), token, true},
		{"a token that kapp-controller already has", c.login("default/app", ""), settings, true},
		{"the garbage collector", c.login("kube-system/generic-garbage-collector", ""), settings, true},
		{"the controller manager's token request", c.admin.WithToken("controllers"), token, false},
		{"a pipeline", c.login("default/tenant", ""), settings, false},
		{"a login proxy", c.login("default/login-proxy", tenant), settings, false},
		{"a database", c.login("default/postgres", ""), settings, false},
		{"a storage driver", c.login("default/disks", ""), settings, false},
		{"IPAM", c.login("default/spiderpool-agent", ""), settings, false},
	}
	expect := func(quarantined bool) {
		for _, r := range requests {
			method, path, _ := strings.Cut(r.request, " ")
			denied := quarantined && r.held
			for last := range wait.Attempts() {
				_, err := r.by.Do(t.Context(), method, path, edit.Object{}, nil)
				if denied && client.HasStatus(err, http.StatusForbidden) || !denied && err == nil {
					break
				}
				if last {
					t.Fatalf("%s: got %v, want denied = %t", r.name, err, denied)
				}
			}
		}
	}
	expect(false)
	c.change(store.addHelmChart)
	var p Proposal
	c.change(func(s store) { p = s.quarantine(t, Present{Case: "case", Now: time.Now()}) })
	if p.Incomplete || (len(p.Policies) > 0) != (v.Minor() >= 30) {
		t.Errorf("got incomplete %t and policies %v, want a complete quarantine with policies from 1.30 on", p.Incomplete, p.Policies)
	}
	for _, w := range p.Policies {
		wait.For(t, w.Name(), func() bool {
			enforced, _ := c.admin.EnforcesQuarantine(t.Context(), w.Name(), string(w))
			return enforced
		})
	}
	expect(true)
	c.expectHelmJobs(len(p.Policies) > 0)
	for path, want := range map[string]string{"/api/v1/persistentvolumes/lost": `"Retain"`, "/apis/" + admission + "/v1/validatingwebhookconfigurations/dead": `"Ignore"`} {
		if got, err := c.admin.Raw(t.Context(), path, "application/json"); !strings.Contains(string(got), ":"+want) {
			t.Errorf("%s: got %s, %v; want %s", path, got, err, want)
		}
	}
	c.change(func(s store) {
		expectMessage(t, s.lift(t, "all"), i18n.Stored("would.scale", "default/web", "Deployment/web", 0, 3))
	})
	expect(false)
	c.expectHelmJobs(false)
}
