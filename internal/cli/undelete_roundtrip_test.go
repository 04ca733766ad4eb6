package cli

import (
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/test/integration"
)

// roundTrip is a cluster with the objects of testdata/roundtrip.yaml.
type roundTrip struct {
	apiFixture
	order    []worklist.Ref
	original map[worklist.Ref]fields
}

// TestIntegrationRoundTrip compares objects of every kind with their exported and their undeleted copies.
func TestIntegrationRoundTrip(t *testing.T) {
	t.Parallel()
	start := func(fill func(apiFixture)) apiFixture { // with this flag, a Service without endpoints is never dialed
		return newFilledAPIFixture(t, filepath.Join(t.TempDir(), "etcd"), fill, "--enable-aggregator-routing")
	}
	s := roundTrip{original: map[worklist.Ref]fields{}}
	s.apiFixture = start(func(first apiFixture) {
		s.apiFixture = first
		s.createEveryKind()
	})
	s.readOriginals()
	snapshot := s.snapshot()

	key, err := age.GenerateX25519Identity()
	check(t, err)
	check(t, os.WriteFile(s.at("key"), []byte(key.String()), 0o600))
	out := s.salvor(exit.OK, "export", snapshot, "--to", s.at("export"), "--recipient", key.Recipient().String())
	if parts := s.shell("ls export"); parts != "cluster\ndefinitions\nnamespaces\n" { // scripts apply exactly these
		t.Errorf("the export has the directories:\n%s", parts)
	}
	integration.Installed(t, "age")
	empty := start(func(apiFixture) {})
	empty.shell("KEY=" + s.at("key") + "; " + strings.TrimPrefix(regexp.MustCompile(`Next: .*`).FindString(out), "Next: "))
	s.compare(empty, true)

	for _, r := range slices.Backward(s.order) {
		if r.IsDefinition() { // the API server finalizes it
			s.send(http.MethodDelete, r.Path(), nil)
			s.waitForField(r.Path(), "kind", absent)
		} else {
			s.remove(r)
		}
	}
	s.wantOutput(exit.OK, "undelete sts/db --dry-run", "PriorityClass high", "RuntimeClass sandbox", "StorageClass fast", "CSIDriver disk.example.org",
		"PersistentVolume disk", "Secret shop/mount, registry, robot-token", "!absent", "!Deployment")
	s.wantOutput(exit.OK, "undelete ing/web --dry-run", "IngressClass front", "Secret shop/tls", "Endpoints shop/outside", "EndpointSlice shop/outside-1")
	s.wantOutput(exit.OK, "undelete crd/databases.example.org --dry-run", "Database.example.org shop/main", "ClusterIssuer.example.org ca", "Secret shop/main-password, tls", "StorageClass fast")
	s.wantOutput(exit.OK, "undelete ns/shop --yes") // now a rejected dry run counts
	s.wantOutput(exit.OK, "undelete --all --yes --source "+snapshot, "!neither in the cluster")
	s.compare(s.apiFixture, false)
	s.wantOutput(exit.OK, "undelete --all --yes", "already exist and are identical", "!differ")
}

// shell runs a script with kubectl on its PATH, and returns the output.
func (s apiFixture) shell(script string) string {
	s.Helper()
	cmd := exec.CommandContext(s.Context(), "sh", "-ec", script)
	cmd.Dir = s.dir
	cmd.Env = []string{"HOME=" + s.dir, "KUBECONFIG=" + s.server.Kubeconfig, "PATH=" + filepath.Dir(integration.Program(s.TB, "kubectl")) + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.Errorf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// storedKinds returns the preferred version of each kind that can be created and listed.
func (s *roundTrip) storedKinds() map[string]worklist.Ref {
	roots, err := s.api.GroupVersionPaths(s.Context())
	check(s.TB, err)
	kinds := map[string]worklist.Ref{}
	for _, root := range roots {
		if strings.Contains(root, "metrics.example.org") { // the APIService has no backend
			continue
		}
		resources, err := s.api.Served(s.Context(), root)
		check(s.TB, err)
		group, version := kube.SplitAPIVersion(strings.SplitN(root, "/", 3)[2])
		for _, r := range resources {
			if slices.Contains(r.Verbs, "create") && slices.Contains(r.Verbs, "list") {
				kinds[r.Kind] = worklist.Ref{Group: group, Version: version, Resource: r.Name, Kind: r.Kind, Namespace: map[bool]string{true: "shop"}[r.Namespaced]}
			}
		}
	}
	return kinds
}

func (s *roundTrip) createEveryKind() {
	text, err := os.ReadFile("testdata/roundtrip.yaml")
	check(s.TB, err)
	var manifests []json.RawMessage
	check(s.TB, yaml.Unmarshal(text, &manifests))
	kinds := s.storedKinds()
	for _, manifest := range manifests {
		body, err := recreate.Decode(manifest)
		check(s.TB, err)
		r, served := kinds[edit.Text(body, "kind")]
		if !served {
			continue
		}
		r.Name, body["apiVersion"] = edit.Text(body, "metadata", "name"), r.APIVersion()
		for _, entry := range edit.List(body, "metadata", "ownerReferences") {
			owner := kinds[edit.Text(entry, "kind")]
			owner.Name = edit.Text(entry, "name")
			maps.Copy(edit.Map(entry), fields{"apiVersion": owner.APIVersion(), "uid": s.field(owner.Path(), "metadata uid")})
		}
		patches := edit.Map(body, "patch")
		delete(body, "patch")
		s.eventually(func() error { _, err := s.api.Do(s.Context(), http.MethodPost, r.Collection(), body, nil); return err })
		for subresource, patch := range patches {
			s.send(http.MethodPatch, r.Path()+"/"+subresource, patch)
		}
		s.order = append(s.order, r)
		if r.IsDefinition() {
			s.waitForField("/apis/example.org/v1", "resources", edit.Text(body, "spec", "names", "plural"))
			s.waitForField("/apis", "groups", "example.org")
			kinds = s.storedKinds()
		}
	}
	delete(kinds, "PodSecurityPolicy") // a documented limit
	for kind, r := range kinds {
		if !slices.ContainsFunc(s.order, func(r worklist.Ref) bool { return r.Kind == kind }) && recreate.SkipReason(recreate.Object{Ref: r}, false) == "" {
			s.Errorf("testdata/roundtrip.yaml has no %s", kind)
		}
	}
}

// readOriginals reads the objects in the versions that are served now, which an upgrade may have changed.
func (s *roundTrip) readOriginals() {
	s.waitForField("/apis", "groups", "example.org")
	kinds := s.storedKinds()
	for i, r := range s.order {
		if !r.Custom() {
			r.Version = kinds[r.Kind].Version
		}
		s.order[i] = r
		s.original[r], _ = s.get(r)
	}
}

// compare checks that a cluster has the original objects, apart from what a new object cannot have.
func (s *roundTrip) compare(in apiFixture, exported bool) {
	s.Helper()
	essence := func(r worklist.Ref, o fields) fields {
		b, err := json.Marshal(o)
		check(s.TB, err)
		if r.Kind == "Job" { // newer releases also generate its labels with this prefix
			b = []byte(strings.ReplaceAll(string(b), "batch.kubernetes.io/", ""))
		}
		o, err = recreate.Decode(regexp.MustCompile(`uid":"[0-9a-f-]{36}"`).ReplaceAll(b, []byte(`uid":""`)))
		check(s.TB, err)
		for _, name := range []string{"resourceVersion", "generation", "creationTimestamp", "managedFields"} {
			delete(edit.Map(o, "metadata"), name)
		}
		delete(edit.Map(o, "spec"), "ephemeralContainers")
		if !r.Custom() || exported && r.Kind == "Database" {
			delete(o, "status")
		}
		if exported || r.Kind == "PersistentVolumeClaim" { // no controller adopts the PVC here
			delete(edit.Map(o, "metadata"), "ownerReferences")
		}
		return o
	}
	for _, r := range s.order {
		if now, there := in.get(r); !there {
			s.Errorf("%s is missing (exported: %t)", r, exported)
		} else if d := cmp.Diff(essence(r, s.original[r]), essence(r, now)); d != "" {
			s.Errorf("%s differs (exported: %t):\n%s", r, exported, d)
		}
	}
}
