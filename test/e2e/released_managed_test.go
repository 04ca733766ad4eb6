package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/child"
)

// A backup that a released version took through the API can be read completely, without an API server
// or a kubeconfig. released/managed/keep.sh adds a version.
func TestReleasedManagedBackup(t *testing.T) {
	archives, _ := filepath.Glob("released/managed/*.tar.gz")
	if len(archives) == 0 {
		t.Fatal("no released backup is kept")
	}
	for _, archive := range archives {
		t.Run(filepath.Base(archive), func(t *testing.T) { readManagedBackup(t, archive) })
	}
}

func readManagedBackup(t *testing.T, archive string) {
	dir := t.TempDir()
	run := func(program string, args ...string) result {
		cmd, out, errs := child.Command(t, program, args...)
		cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH")}
		_ = cmd.Run()
		return result{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
	}
	salvor := func(line string) result { return run(program, strings.Fields(line)...) }
	read := func(pattern string) []byte {
		found, _ := filepath.Glob(filepath.Join(dir, pattern))
		if len(found) != 1 {
			t.Fatalf("got %q for %s, want one file", found, pattern)
		}
		text, err := os.ReadFile(found[0])
		must(t, err)
		return text
	}
	archive, err := filepath.Abs(archive)
	must(t, err)
	run("tar", "-xzf", archive).want(t, 0)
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
