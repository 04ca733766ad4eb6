package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/tell"
)

type fields = map[string]any

// kubectl runs kubectl against the lab with space-separated arguments, and fails the test on error.
func (b *bench) kubectl(line string) string {
	b.Helper()
	return b.run("lab", strings.Fields("kubectl "+line)...)
}

// kubectlPath returns the path of the kubectl binary, for use with other clusters than the lab.
func (b *bench) kubectlPath() string {
	b.Helper()
	builder, err := build.New(tell.New(io.Discard))
	b.must(err)
	path, err := builder.Program(b.ctx, "kubectl")
	b.must(err)
	return path
}

func (b *bench) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// create creates the objects in manifests.
func (b *bench) create(manifests string) {
	b.Helper()
	cmd, _, said := b.command("lab", "kubectl", "create", "--validate=false", "-f", "-")
	cmd.Stdin = strings.NewReader(manifests)
	if err := cmd.Run(); err != nil {
		b.Fatalf("kubectl create: %v\n%s", err, lastLines(said.String(), 10))
	}
}

// userFields returns the objects that `kubectl get` lists, by kind and name, without the fields
// that the control plane sets. It fails the test if an object's owner is not in the list.
func (b *bench) userFields(what string) map[string]fields {
	b.Helper()
	var list struct{ Items []fields }
	b.must(json.Unmarshal([]byte(b.kubectl("get -o json "+what)), &list))
	out, uids := map[string]fields{}, map[any]bool{}
	for _, o := range list.Items {
		m := o["metadata"].(fields)
		out[fmt.Sprint(o["kind"], "/", m["name"])], uids[m["uid"]] = o, true
	}
	for name, o := range out {
		m := o["metadata"].(fields)
		owners, _ := m["ownerReferences"].([]any)
		for _, owner := range owners {
			if !uids[owner.(fields)["uid"]] {
				b.Errorf("%s has an owner that does not exist: %v", name, owner)
			}
			delete(owner.(fields), "uid")
		}
		for _, set := range []string{"uid", "resourceVersion", "generation", "creationTimestamp"} {
			delete(m, set)
		}
		annotations, _ := m["annotations"].(fields)
		delete(annotations, "pv.kubernetes.io/bound-by-controller")
		delete(o, "status")
	}
	return out
}

// logMeasurement logs a measurement with the load average, for the test runner to print.
// Tests report times and never assert them.
func (b *bench) logMeasurement(format string, args ...any) {
	b.Helper()
	load, err := os.ReadFile("/proc/loadavg")
	b.must(err)
	b.Log(labtest.Measured + fmt.Sprintf(format, args...) + ", load " + strings.Fields(string(load))[0])
}
