package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A backup that a released version took through the API can be read completely, without an API server
// or a kubeconfig. released/managed/keep.sh adds a version.
func TestIntegrationReleasedManagedBackup(t *testing.T) {
	eachArchive(t, "released/managed", readManagedBackup)
}

func readManagedBackup(t *testing.T, a unpackedArchive) {
	dir, salvor, read := a.dir, a.salvor, a.read
	must(t, os.WriteFile(filepath.Join(dir, "salvor.yaml"), bytes.ReplaceAll(read("salvor.yaml"), []byte("ROOT"), []byte(dir)), 0o600))
	var manifest struct {
		Document struct{ Objects struct{ Count int } }
	}
	must(t, json.Unmarshal(read("vault/backups/*/manifest.json"), &manifest))
	count := manifest.Document.Objects.Count

	salvor("vault ls").want(t, 0, "passed") // the released version's proof
	salvor("vault check").want(t, 0, "intact")
	salvor("vault prove").want(t, 0, fmt.Sprintf("All %d objects were decoded", count))
	if got := strings.Count(salvor("snapshot ls vault:newest").out, " /registry/"); got != count {
		t.Errorf("got %d keys, want %d", got, count)
	}
	salvor("snapshot get vault:newest /registry/secrets/shop/db").want(t, 0, "ZXhhbXBsZQ==")
	salvor("vault get --bundle bundle").want(t, 0)
	salvor("export vault:newest --to out").want(t, 0)
	for file, want := range map[string]string{
		"bundle/salvor.yaml":                                "managed:",
		"out/definitions/orders.example.com.yaml":           "plural: orders",
		"out/namespaces/shop/orders.example.com/first.yaml": "number: 9007199254740993",
		"out/namespaces/shop/configmaps/settings.yaml":      "你好",
		"out/namespaces/shop/deployments.apps/web.yaml":     "registry.example/web:v1",
	} {
		if got := read(file); !bytes.Contains(got, []byte(want)) {
			t.Errorf("%s: got %s, want %q in it", file, got, want)
		}
	}
}
