package cli

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

const roleWithMarkup = `"><img id=injected src=x>&amp;`

// deletedPages is a console for a cluster from which objects were deleted.
type deletedPages struct {
	*webConsole
	cluster apiFixture
}

func TestIntegrationConsoleDeleted(t *testing.T) {
	t.Parallel()
	s := newAPIFixtureOn(t, filepath.Join(t.TempDir(), "etcd"), "--etcd-compaction-interval=0")
	manifests, err := os.ReadFile("testdata/console-deleted.yaml")
	check(t, err)
	s.post(string(manifests))
	s.salvor(exit.OK, "vault", "init")
	s.salvor(exit.Findings, "backup") // there are no manifests
	managed := s
	managed.dir = t.TempDir()
	key, err := age.GenerateX25519Identity()
	check(t, err)
	check(t, os.WriteFile(managed.at("identity"), []byte(key.String()), 0o600))
	check(t, os.WriteFile(managed.at("salvor.yaml"), fmt.Appendf(nil, `cluster: prod
managed: {server: %q, kubeconfig: %s, stateDir: %s}
vault: {recipients: [%s], identity: %s, signingKey: %s, targets: [{name: disk, dir: %s}]}
`, s.server.URL, s.server.Kubeconfig, managed.at("state"), key.Recipient(), managed.at("identity"), managed.at("sign"), t.TempDir()), 0o600))
	managed.salvor(exit.OK, "vault", "init")
	managed.salvor(exit.OK, "backup")

	s.send(http.MethodDelete, "/apis/rbac.authorization.k8s.io/v1/namespaces/shop/roles", nil)
	for _, collection := range strings.Fields("shop/secrets shop/configmaps shop/serviceaccounts shop/pods billing/configmaps billing/secrets") {
		s.send(http.MethodDelete, "/api/v1/namespaces/"+collection, nil)
	}
	s.send(http.MethodDelete, "/apis/apps/v1/namespaces/shop/deployments", nil)
	s.remove(worklist.Ref{Version: "v1", Resource: "namespaces", Kind: "Namespace", Name: "billing"})
	s.post(`
- /api/v1/namespaces/shop/secrets: {metadata: {name: rotated}, stringData: {fruit: tangerines, same: tangerine}}
- /api/v1/namespaces/shop/configmaps: {metadata: {name: settings}, data: {currency: EUR, url: "postgres://shop:tangerines@db/shop", workers: "2"}}
- /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings: {metadata: {name: quotes}, spec: {policyName: quotes, validationActions: [Deny]}}`)
	wait.For(t, "the policy applies", func() bool {
		return strings.Contains(unwrapped(s.salvor(exit.OK, "undelete", "secret/bank", "--dry-run")), "denied request")
	})
	s.wantOutput(exit.OK, "undelete secret/bank --dry-run", "too weak is «cut out» or «cut out»")

	open := func(t *testing.T, s apiFixture, args ...string) deletedPages {
		s.TB = t
		c := startConsole(t, faults{}, append(args, "--config", s.at("salvor.yaml"), "--cases", s.at("cases"))...)
		c.visit("deleted")
		return deletedPages{c, s}
	}
	t.Run("managed and read-only", func(t *testing.T) { open(t, managed).readOnly() })
	t.Run("a target hangs", func(t *testing.T) {
		silent, err := net.Listen("tcp", "127.0.0.1:0") // it accepts connections, and never responds
		check(t, err)
		defer silent.Close()
		hanging := managed
		hanging.dir = t.TempDir()
		text, err := os.ReadFile(managed.at("salvor.yaml"))
		check(t, err)
		check(t, os.WriteFile(hanging.at("aws"), []byte("[default]\naws_access_key_id = a\naws_secret_access_key = b\n"), 0o600))
		target := fmt.Sprintf("targets: [{name: far, s3: {endpoint: 'http://%s', region: us-east-1, bucket: backups, credentials: %s}}, ", silent.Addr(), hanging.at("aws"))
		check(t, os.WriteFile(hanging.at("salvor.yaml"), []byte(strings.Replace(string(text), "targets: [", target, 1)), 0o600))
		p := open(t, hanging)
		p.want("#results", "checkout")
		p.Click("#newest-backup") // from the other target
		p.visit("points")
		p.want("#problems", "far")
	})
	t.Run("undelete", func(t *testing.T) {
		p := open(t, s, "--allow-actions")
		p.compare()
		p.undeleteFromHistory()
		p.undeleteFromBackup()
	})
	s.send(http.MethodDelete, "/api/v1/namespaces/shop/configmaps", nil)
	s.server.Stop()
	t.Run("API server down", func(t *testing.T) {
		p := open(t, s, "--allow-actions")
		p.want("#summary", "unknown which objects exist again")
		p.Click("#newest-backup")
		p.WaitForText("in this backup but not in the cluster")
		p.want("#results", "settings", "!checkout")
		p.wantOnlyFormerVersion()
	})
	t.Run("etcd unreachable", func(t *testing.T) {
		text, err := os.ReadFile(s.at("salvor.yaml"))
		check(t, err)
		closed := fmt.Sprint("http://127.0.0.1:", ports.Free(t))
		check(t, os.WriteFile(s.at("salvor.yaml"), []byte(strings.ReplaceAll(string(text), s.etcd, closed)), 0o600))
		p := open(t, s)
		p.want("#summary", "Recent deletions are unknown")
		p.Click("#newest-backup")
		p.WaitForText("Which objects are gone is unknown")
		p.want("#results", "Unknown", "!Gone")
		p.wantOnlyFormerVersion()
		p.Capture("deleted-down")
	})
}

// want checks that an element has each text, or lacks it if it starts with "!", and that the page is safe.
func (p deletedPages) want(selector string, texts ...string) {
	p.t.Helper()
	got := unwrapped(p.Text(selector))
	for _, text := range texts {
		if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(got, text) == lacks {
			p.t.Errorf("%s: want %s containing %q = %v, got: %s", p.URL(), selector, text, !lacks, got)
		}
	}
	p.wantSafe(p.HTML())
}

// wantSafe checks that a document has neither the Secrets' value nor the element in the role's name.
func (p deletedPages) wantSafe(document string) {
	p.t.Helper()
	for _, forbidden := range []string{"tangerine", "dGFuZ2VyaW5l", `<img id="injected"`} {
		if i := strings.Index(document, forbidden); i >= 0 {
			p.t.Errorf("%s must not have %s, but has it after: %s", p.URL(), forbidden, document[max(0, i-200):i])
		}
	}
}

// find searches the list that is open, and opens the first result.
func (p deletedPages) find(query string) {
	p.t.Helper()
	p.WaitFor("#results")
	p.Type("#search [name=q]", query)
	p.Click("#search button")
	p.WaitFor(fmt.Sprintf("#search [name=q][value=%q]", query))
	p.want("#results", strings.Fields(query)...)
	p.Click("#results .deleted-name")
}

// approve runs the plan of the open object, and checks each page up to the report.
func (p deletedPages) approve(name, verdict string) {
	p.t.Helper()
	p.Click("#undelete button")
	p.WaitFor("form#approve")
	p.want("#main", name, "!data.url", "!too weak")
	p.Type("#approve [name=confirm]", "yes")
	p.Click("#approve button")
	p.WaitFor("#verdict.ok, #verdict.problem")
	if p.want("#main"); p.Eval(`document.querySelector("#verdict.`+verdict+`") !== null`) != true {
		p.t.Errorf("want the verdict %s, got: %s", verdict, p.Text("#main"))
	}
	report := fmt.Sprint(p.Eval(`fetch(document.querySelector('a[href*="/report"]').href).then(r => r.ok ? r.text() : "")`))
	if p.wantSafe(report); !strings.Contains(report, "</html>") || strings.Contains(report, roleWithMarkup) {
		p.t.Errorf("want a report with names as text, got: %s", report)
	}
}

func (p deletedPages) readOnly() {
	p.find("Deployment checkout")
	p.want("#undelete-plan", "Restores 3 objects", "salvor undelete deployments/checkout -n shop", "!Undelete…")
	p.visit("deleted")
	p.Click("#newest-backup")
	p.WaitForText("7 objects are in this backup but not in the cluster")
	p.find("Secret database")
	p.want("#diff", "fruit: «cut out»")
	p.want("#undelete-plan", "Restores 1 object", "--source vault:")
	p.cluster.wantField("/api/v1/namespaces/shop/secrets/database", "kind", absent)
	check(p.t, os.Remove(p.cluster.at("identity")))
	p.Open(strings.Replace(p.URL(), "name=database", "name=rotated", 1))
	p.want("#main [role=alert]", "identity")
	for path, text := range map[string]string{
		"deleted?backup=" + url.QueryEscape(p.cluster.at("salvor.yaml")): "lists the backups",
		"deleted/object":                        "no kind or no name",
		"deleted/object?kind=Secret&name=never": "no deletion of this object",
	} {
		p.visit(path)
		p.WaitForText(text)
	}
}

func (p deletedPages) compare() {
	p.want("#results", "billing with 2 objects", roleWithMarkup, "Exists again", "!rates", "!x2k4q")
	p.Click("#routine summary")
	p.want("#routine", "x2k4q")
	p.Capture("deleted-list")
	p.find("settings")
	p.want("#diff", `currency: EUR`, "hidden value changed")
	p.want("#diff del:last-of-type", `workers: "8"`)
	p.want("#diff ins:last-of-type", `workers: "2"`)
	p.want("#main", "exists with different content", "Conflicts (1)", "!Undelete…")
	p.Capture("deleted-conflict")
	p.visit("deleted")
	p.find("rotated")
	p.want("#diff ins:only-of-type", "fruit: «cut out» hidden value changed")
}

func (p deletedPages) undeleteFromHistory() {
	p.visit("deleted")
	p.find("Role injected")
	p.want("#diff", roleWithMarkup)
	p.want("h1", roleWithMarkup)
	p.want("#undelete-command", "salvor undelete 'roles/"+roleWithMarkup+"' -n shop")
	role := p.URL()
	p.approve(roleWithMarkup, "ok")
	p.cluster.wantField("/apis/rbac.authorization.k8s.io/v1/namespaces/shop/roles/"+url.PathEscape(roleWithMarkup), "kind", "Role")

	// The policy rejects the Secret only once its namespace exists, so its message reaches the journal.
	p.visit("deleted")
	p.find("Namespace billing")
	p.want("#undelete-plan", "Restores 3 objects", "Secret bank could not be tested", "may quote the Secret", "--all-in billing")
	p.Capture("deleted-namespace")
	p.approve("billing", "problem")
	p.want("h1", "Undelete Namespace billing and 2 more")
	p.want("#main", "too weak is «cut out»")
	p.cluster.wantField("/api/v1/namespaces/billing/configmaps/rates", "data vat", "19")
	p.visit("deleted")
	p.find("bank")
	p.want("#blocked", "may quote the Secret")
	p.Open(role)
	p.WaitForText("exists with the same content")
}

func (p deletedPages) undeleteFromBackup() {
	p.visit("deleted")
	p.Click("#newest-backup")
	p.WaitForText("in this backup but not in the cluster")
	p.want("#results", "database", "!settings")
	list := p.URL()
	p.find("Deployment checkout")
	p.want("#diff", "replicas: 3")
	p.want("#changes", "Secret database Dependency Create", "Deployment checkout Create")
	p.Capture("deleted-object")

	// The namespace still exists. The plan's page must not show the values of its conflicts.
	p.Open(list + "&q=shop&kind=Namespace")
	p.Click("#present .deleted-name")
	p.want("#conflicts", "settings", "rotated")
	p.approve("checkout", "ok")
	p.cluster.wantField("/api/v1/namespaces/shop/secrets/database", "data fruit", "dGFuZ2VyaW5l")
	p.cluster.wantField("/apis/apps/v1/namespaces/shop/deployments/checkout", "spec replicas", "3")
	p.Open(list)
	p.want("#results", "!checkout", "!database")
}

func (p deletedPages) wantOnlyFormerVersion() {
	p.find("settings")
	p.want("#diff", `workers: "8"`, "!Compared with now")
	p.want("#main", "exists now is unknown", "no API server responded", "salvor undelete configmaps/settings", "!Undelete…")
}
