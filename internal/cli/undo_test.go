package cli

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/guides"
	"github.com/salvor-project/salvor/test/pty"
)

const shopManifest = `apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: shop}
data: {app.conf: "listen 8080\nupstream db.shop:5432\ntimeout 30s\n"}
---
apiVersion: v1
kind: Secret
metadata: {name: db, namespace: shop}
stringData: {password: first-password}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1.4", envFrom: [{secretRef: {name: db}}]}]}
`

const (
	shopSettings   = "/api/v1/namespaces/shop/configmaps/settings"
	shopSecret     = "/api/v1/namespaces/shop/secrets/db"
	shopService    = "/api/v1/namespaces/shop/services/web"
	shopDeployment = "/apis/apps/v1/namespaces/shop/deployments/web"
	shopImage      = "spec template spec containers name=web image"
)

func TestIntegrationUndo(t *testing.T) {
	s := newAPIFixture(t)
	s.runPods(",namespace,endpointslice,root-ca-cert-publisher")
	s.apply(shopManifest)
	for _, step := range []func(){s.undoesFiveOfFiftyFive, s.undoAsksAboutConflicts, s.undoHandlesImmutableFields, s.undoRestartsPods, s.undoKeepsEditsAfterThePlan,
		s.undoWarnsOfTools, s.undoSkipsWhatAPolicySets, s.undoesNamespaces} {
		step()
	}
	for _, line := range []string{"undo", "undo web", "undo deploy/web", "undo -n shop", "undo 0123abcd deploy/web", "undo 0123abcd --conflict merge", "changes deploy/"} {
		s.wantOutput(exit.Usage, line)
	}
	s.wantOutput(exit.Error, "undo 0123abcd", "no change 0123abcd was found")
	s.wantOutput(exit.Error, "undo deploy/web --since 3h", "are unknown")
}

func (s apiFixture) undoesFiveOfFiftyFive() {
	bad := []string{"set image deploy/web web=web:broken", `patch secret db -p {"stringData":{"password":"second-password"}}`,
		`patch cm settings -p {"data":{"app.conf":"listen\u00208080\nupstream\u0020nowhere\ntimeout\u002030s\n"}}`, "delete svc web", "create quota broken --hard=pods=0"}
	address := s.field(shopService, "spec clusterIP")
	for i := range 50 {
		path := []string{shopDeployment, shopSettings, shopSecret}[i%3]
		s.send(http.MethodPatch, path+"?fieldManager=colleague", fields{"metadata": fields{"labels": fields{fmt.Sprint("good", i): "yes"}}})
		if i%10 == 5 {
			s.kubectl(bad[i/10] + " -n shop")
		}
	}
	s.wantOutput(exit.OK, "cluster changes -n shop", "web:1.4 → web:broken", "- upstream db.shop:5432 + upstream nowhere", "data.password: changed (secret)",
		"kubectl-set changed Deployment shop/web", "group:", "!ReplicaSet", "!Pod", "!EndpointSlice", "!ServiceAccount", "!kube-root-ca", "!-password", "!LXBhc3N3b3Jk", "!bytes")
	line, good := "undo --yes", 0
	for _, c := range s.listChanges("-n shop").Changes {
		if c.Manager == "colleague" {
			good++
		} else if c.Manager != "kubectl-client-side-apply" {
			line += " " + c.ID
		}
	}
	if found := len(strings.Fields(line)) - 2; good != 50 || found != len(bad) {
		s.Fatalf("got %d good and %d other changes, want 50 and 5:\n%s", good, found, s.salvor(exit.OK, "changes", "-n", "shop"))
	}
	dir := s.wantOutput(exit.OK, line, "TO UNDO: 5", "DELETE ResourceQuota shop/broken", "!-password", "!bytes")
	wantState := func(image, quota, service string) {
		s.Helper()
		s.wantField(shopDeployment, shopImage, image)
		s.wantField(shopDeployment, "metadata labels good48", "yes")
		s.wantField("/api/v1/namespaces/shop/resourcequotas/broken", "spec hard pods", quota)
		s.wantField(shopService, "spec clusterIP", service)
	}
	wantState("web:1.4", absent, address)
	s.wantField(shopSecret, "data password", "Zmlyc3QtcGFzc3dvcmQ=")
	s.wantField(shopSettings, "data app.conf", "listen 8080\nupstream db.shop:5432\ntimeout 30s\n")
	s.wantOutput(exit.OK, line+" --conflict skip", "Nothing to write", "!TO UNDO", "!CONFLICTS")
	s.wantOutput(exit.OK, "case rollback --yes "+dir)
	wantState("web:broken", "0", absent)
	s.wantOutput(exit.OK, line+" --conflict replace")
	wantState("web:1.4", absent, address)
}

func (s apiFixture) undoAsksAboutConflicts() {
	s.kubectl("label cm settings -n shop tier=a team=a meta.helm.sh/x=y")
	id := s.newestChange("cm/settings")
	s.kubectl("label cm settings -n shop --overwrite tier=b argocd.argoproj.io/instance=shop")
	s.wantOutput(exit.Stopped, "undo --yes "+id, "the same field was changed again", "metadata.labels.tier: b → (none)", "--conflict skip")
	s.wantOutput(exit.OK, "undo --yes --conflict skip "+id, "is managed by Argo CD")
	s.wantField(shopSettings, "metadata labels tier", "b")
	s.wantField(shopSettings, "metadata labels team", absent)
	s.wantOutput(exit.OK, "undo --yes --conflict replace "+id)
	s.wantField(shopSettings, "metadata labels tier", absent)
}

// nextSecond returns a time that separates the earlier changes from the later ones.
func nextSecond() string {
	at := time.Now().Truncate(time.Second).Add(time.Second)
	time.Sleep(time.Until(at))
	return at.Format(time.RFC3339)
}

func (s apiFixture) undoHandlesImmutableFields() {
	s.kubectl(`patch cm settings -n shop -p {"immutable":true,"data":{"mode":"wrong"}}`)
	id := s.newestChange("cm/settings")
	s.wantOutput(exit.Findings, "undo --yes "+id, "a field is immutable")
	dir := s.wantOutput(exit.OK, "undo --yes --allow-delete "+id, "DELETE and recreate ConfigMap shop/settings")
	s.wantField(shopSettings, "data mode", absent)
	s.wantField(shopSettings, "metadata labels good49", "yes")
	s.wantOutput(exit.OK, "case rollback --yes "+dir)
	s.wantField(shopSettings, "data mode", "wrong")

	address := s.field(shopService, "spec clusterIP")
	s.kubectl(`patch svc web -n shop -p {"spec":{"type":"ExternalName","externalName":"example.com"}}`)
	s.wantOutput(exit.OK, "undo --yes "+s.newestChange("svc/web"))
	s.wantField(shopService, "spec clusterIP", address)

	s.kubectl("delete svc web -n shop")
	deletion := s.newestChange("svc/web")
	s.kubectl("create svc clusterip web -n shop --tcp=81")
	address = s.field(shopService, "spec clusterIP")
	s.wantOutput(exit.OK, "undo --yes "+deletion+" "+s.newestChange("svc/web"), "edit Service shop/web")
	s.wantField(shopService, "spec clusterIP", address)
	if ports := s.field(shopService, "spec ports"); !strings.Contains(ports, "port:80") || strings.Contains(ports, "port:81") {
		s.Errorf("got the ports %s, want only 80", ports)
	}
}

func (s apiFixture) undoRestartsPods() {
	const restarted = "spec template metadata annotations kubectl.kubernetes.io/restartedAt"
	since, before := nextSecond(), s.field(shopDeployment, restarted)
	s.kubectl(`patch secret db -n shop -p {"stringData":{"password":"third-password"}}`)
	s.kubectl(`patch secret db -n shop -p {"stringData":{"password":"fourth-password"}}`)
	s.wantOutput(exit.OK, "undo secret/db -n shop --dry-run --restart=false --since "+since, "The pods of Deployment shop/web")
	s.wantField(shopDeployment, restarted, before)
	s.wantOutput(exit.OK, "undo secret/db -n shop --yes --since "+since)
	s.wantField(shopSecret, "data password", "Zmlyc3QtcGFzc3dvcmQ=")
	if s.field(shopDeployment, restarted) == before {
		s.Error("the Deployment was not restarted")
	}
}

// undoKeepsEditsAfterThePlan answers the questions at a terminal, and edits the object before the approval.
func (s apiFixture) undoKeepsEditsAfterThePlan() {
	s.kubectl("scale deploy/web -n shop --replicas=0")
	s.wantOutput(exit.OK, "cluster changes deploy/web", "spec.replicas: 1 → 0", "!ConfigMap")
	id := s.newestChange("deploy/web")
	s.kubectl("scale deploy/web -n shop --replicas=2")
	program, person := pty.Open(s.TB.(*testing.T))
	out, code := new(child.Output), make(chan int)
	go func() {
		sess := &session.Session{UI: &console.UI{In: program, Out: out, Err: out}, Version: "dev"}
		code <- execute(s.Context(), sess, []string{"undo", id, "-c", s.at("salvor.yaml"), "--cases", s.at("cases")})
	}()
	for _, answer := range []string{"replace", "yes"} {
		s.eventually(func() error {
			if !regexp.MustCompile("Type [^\n]*" + answer + "[^\n]*: $").MatchString(out.String()) {
				return fmt.Errorf("no question for %q:\n%s", answer, out)
			}
			return nil
		})
		s.kubectl("label deploy/web -n shop before-" + answer + "=set")
		fmt.Fprintln(person, answer)
	}
	if got := <-code; got != exit.OK {
		s.Errorf("got exit code %d:\n%s", got, out)
	}
	s.wantField(shopDeployment, "spec replicas", "1")
	s.wantField(shopDeployment, "metadata labels before-yes", "set")
}

func (s apiFixture) undoWarnsOfTools() {
	for _, name := range []string{"values", "routes"} {
		s.send(http.MethodPost, "/api/v1/namespaces/shop/configmaps?fieldManager=helm", fields{"metadata": fields{"name": name,
			"labels":      fields{"app.kubernetes.io/managed-by": "Helm"},
			"annotations": fields{"meta.helm.sh/release-name": "site", "meta.helm.sh/release-namespace": "shop"}}})
	}
	l := s.listChanges("-n shop").Changes
	if l[0].Group == "" || l[0].Group != l[1].Group || l[0].Group == l[2].Group {
		s.Errorf("got %+v, want Helm's two writes as one group", l[:3])
	}
	s.kubectl("label cm values -n shop tier=a")
	s.wantOutput(exit.OK, "undo --dry-run "+s.newestChange("cm/values"), "Helm release shop/site", "helm rollback site -n shop")
	s.kubectl("label cm routes -n shop kustomize.toolkit.fluxcd.io/name=apps kustomize.toolkit.fluxcd.io/namespace=flux-system")
	s.kubectl("label cm routes -n shop tier=a")
	s.wantOutput(exit.OK, "undo --dry-run "+s.newestChange("cm/routes"), "Flux")
}

const pinningPolicy = `apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: pin}
spec:
  reinvocationPolicy: Never
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [configmaps], resourceNames: [values]}]}
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration: {expression: 'Object{metadata: Object.metadata{labels: {"tier": "a", "pinned": "yes"}}}'}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: pin}
spec: {policyName: pin}
`

func (s apiFixture) undoSkipsWhatAPolicySets() {
	id := s.newestChange("cm/values")
	if s.tryKubectl("", "get", "mutatingadmissionpolicies") != nil {
		return // before Kubernetes 1.36
	}
	s.apply(pinningPolicy)
	s.eventually(func() error {
		s.kubectl("annotate cm values -n shop --overwrite tried=" + time.Now().Format(time.RFC3339Nano))
		if s.field("/api/v1/namespaces/shop/configmaps/values", "metadata labels pinned") == absent {
			return errors.New("the policy is not in effect")
		}
		return nil
	})
	s.wantOutput(exit.Findings, "undo --yes "+id, "sets metadata.labels.tier again", "!Done and verified")
}

func (s apiFixture) undoesNamespaces() {
	s.kubectl("delete namespace shop")
	l := s.listChanges("-n shop").Changes
	s.wantOutput(exit.OK, "undo --yes "+l[0].Group, "recreate Namespace shop", "recreate Deployment shop/web", "!ReplicaSet")
	s.wantField(shopSecret, "data password", "Zmlyc3QtcGFzc3dvcmQ=")

	since := nextSecond()
	s.kubectl("create namespace extra")
	s.wantOutput(exit.Findings, "undo ns/extra --yes --since "+since, "--allow-delete")
	id := s.newestChange("ns/extra")
	s.wantOutput(exit.Stopped, "undo --yes "+id, "--accept-loss unknown", "deletes Namespace extra")
	s.wantOutput(exit.OK, "undo --accept-loss unknown "+id)
	s.waitForField("/api/v1/namespaces/extra", "metadata name", absent)
}

// TestIntegrationChangesWithoutWAL reads etcd's history, as on a host where the WAL cannot be read.
func TestIntegrationChangesWithoutWAL(t *testing.T) {
	s := newAPIFixture(t)
	s.apply(shopManifest)
	s.kubectl("set image -n shop deploy/web web=web:broken")
	s.kubectl("delete -n shop secret db")
	if _, _, err := s.api.Create(s.Context(), "/api/v1/namespaces/shop/configmaps", fields{"metadata": fields{"name": "settings"}}, client.WriteOptions{}); err == nil {
		t.Fatal("a second ConfigMap of the same name was created")
	}
	fromWAL := s.listChanges("-n shop").Changes
	s.server.Stop()
	s.wantOutput(exit.Unseen, "cluster changes", "Read the WAL of default", "deleted Secret shop/db")
	text, err := os.ReadFile(s.at("salvor.yaml"))
	check(t, err)
	check(t, os.WriteFile(s.at("salvor.yaml"), []byte(strings.Replace(string(text), "dataDir:", "walDir: "+s.at("none")+", dataDir:", 1)), 0o600))
	s.wantOutput(exit.OK, "cluster changes -n shop", "Read the history of default")
	check(t, sameChanges(s.listChanges("-n shop").Changes, fromWAL))
	if len(fromWAL) != 7 || fromWAL[0].Action != changes.Deleted {
		t.Errorf("got %+v, want five creations, an edit and a deletion", fromWAL)
	}
}

func TestIntegrationUndoManaged(t *testing.T) {
	s := newManagedFixture(t)
	s.wantOutput(exit.Error, "cluster changes", "it has none")
	s.apply(shopManifest)
	s.salvor(exit.OK, "backup")
	s.kubectl("set image -n shop deploy/web web=web:broken")
	s.salvor(exit.OK, "backup")
	s.kubectl("label -n shop deploy/web good=yes")
	s.kubectl("delete -n shop secret db")
	s.wantOutput(exit.OK, "cluster changes", "Compared the backups", "kubectl-set changed Deployment shop/web", "deleted Secret shop/db")
	l := s.listChanges("").Changes
	if len(l) != 3 {
		t.Fatalf("got %+v, want 3 changes", l)
	}
	trustAgain := s.forgetSigner()
	s.wantOutput(exit.Stopped, "undo --yes "+l[0].ID+" "+l[2].ID, "UNTRUSTED", "--trust")
	s.wantField(shopDeployment, shopImage, "web:broken")
	trustAgain()
	s.wantOutput(exit.OK, "undo --yes --wait 0 "+l[0].ID+" "+l[2].ID, "!UNTRUSTED")
	s.wantField(shopDeployment, shopImage, "web:1.4")
	s.wantField(shopDeployment, "metadata labels good", "yes")
	s.wantField(shopSecret, "data password", "Zmlyc3QtcGFzc3dvcmQ=")
}

// forgetSigner leaves only the vault to vouch for the key that has signed its backups.
func (s managedFixture) forgetSigner() (restore func()) {
	identity, err := os.ReadFile(s.at("identity"))
	check(s.TB, err)
	key, _, _ := strings.Cut(string(identity), "\n")
	check(s.TB, errors.Join(os.WriteFile(s.at("identity"), []byte(key+"\n"), 0o600), os.Rename(s.at("signing.key"), s.at("hidden.key"))))
	return func() { check(s.TB, os.Rename(s.at("hidden.key"), s.at("signing.key"))) }
}

func TestIntegrationGuideUndo(t *testing.T) {
	s := newAPIFixture(t)
	s.runPods("")
	s.apply(shopManifest)
	s.shipLog()
	s.kubectl("set image -n shop deploy/web web=web:1.5")
	image := s.newestChange("deploy/web")
	s.kubectl("scale -n shop deploy/web --replicas=3")
	s.apply(strings.NewReplacer("db.shop:5432", "db.test:5432", "first-password", "test-password").Replace(strings.Join(strings.Split(shopManifest, "---\n")[1:3], "---\n")))
	group := s.listChanges("-n shop").Changes[0].Group
	s.kubectl("delete -n shop svc web")
	self, err := os.Executable()
	check(t, err)
	names := map[string]string{"3f9a1c2e5b70": image, "g77b0d415c9e2": group, "c41e08b7938c": s.newestChange("svc/web"), "/root/cases": s.at("cases")}
	guides.Shell{Root: "../..", Dir: s.dir, Salvor: self, Env: []string{faultsEnv + "={}", "SALVOR_CASES=" + s.at("cases")}, Names: names, Update: *update}.Run(t, "bad-changes")
	s.wantField(shopDeployment, shopImage, "web:1.4")
	s.wantField(shopDeployment, "spec replicas", "3")
}
