package local

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/test/wait"
)

// The test removes an unpacked layer, as containerd does with discard_unpacked_layers. The observation and the
// audit must agree with what `ctr images export` does.
func TestIntegrationImageWithoutLayers(t *testing.T) {
	const pause = "salvor.test/pause:1"
	c := startContainerd(t)
	ctr := func(args ...string) *exec.Cmd {
		return exec.Command("ctr", append([]string{"-a", c.socket, "-n", "k8s.io"}, args...)...)
	}
	c.must(ctr("images", "tag", c.image, pause))
	manifests := []cluster.Manifest{{Pod: cluster.Is(cluster.StaticPod{Name: "etcd", Image: pause})}}
	observe := func() cluster.Image {
		images, err := localHost{root: c.dir}.imagesAt(t.Context(), c.socket, manifests)
		if err != nil {
			t.Fatal(err)
		}
		return images[0]
	}
	wait.For(t, "the runtime to list the image", func() bool { return observe().Present })
	cfg := cluster.Config{Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "h", API: "https://127.0.0.1:0", CRI: c.socket}}}}
	check := func(want bool) {
		t.Helper()
		exportErr := ctr("images", "export", filepath.Join(c.dir, "out.tar"), pause).Run()
		if image := observe(); !image.Present || image.Exportable != want || (exportErr == nil) != want {
			t.Errorf("got %+v, and %v from the export; want it present, and exportable: %v", image, exportErr, want)
		}
		if facts, err := audit.Observe(t.Context(), cfg, "h"); err != nil || slices.Contains(facts.Stock.WithoutLayers, pause) == want {
			t.Errorf("the audit found %+v, %v; want exportable: %v", facts.Stock, err, want)
		}
	}
	check(true)
	program, err := os.ReadFile(filepath.Join(c.dir, "ends"))
	if err != nil {
		t.Fatal(err)
	}
	c.must(ctr("content", "delete", fmt.Sprintf("sha256:%x", sha256.Sum256(c.tar(map[string][]byte{"ends": program})))))
	check(false)
}
