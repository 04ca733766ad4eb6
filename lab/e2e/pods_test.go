package e2e

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/lab/tell"
)

// podHost is the only machine that runs pods without tolerations.
const podHost = "worker-1"

// importImage loads the image that save writes on the machines, and returns its name.
func (b *bench) importImage(save func(*build.Builder, context.Context, string) (string, error), hosts ...string) string {
	b.Helper()
	builder, err := build.New(tell.New(io.Discard))
	b.must(err)
	file := filepath.Join(b.TempDir(), "image.tar")
	name, err := save(builder, b.ctx, file)
	b.must(err)
	data, err := os.ReadFile(file)
	b.must(err)
	archive := "/opt/" + filepath.Base(name) + ".tar"
	for _, host := range hosts {
		m, err := b.lab.Find(host)
		b.must(err)
		b.must(state.Site().Write(m, archive, string(data), 0o600))
		b.shell(host, "ctr -n k8s.io images import "+archive+" && rm "+archive)
	}
	return name
}

// importSalvor loads an image with only the binary on the machines, and returns its name.
func (b *bench) importSalvor(hosts ...string) string {
	b.Helper()
	return b.importImage(func(_ *build.Builder, _ context.Context, to string) (string, error) {
		return build.SaveSalvor(b.program("salvor"), to)
	}, hosts...)
}

// createFrom creates the objects of a template that a file in testdata defines.
func (b *bench) createFrom(file, part string, with any) {
	b.Helper()
	var text strings.Builder
	b.must(template.Must(template.ParseFiles(filepath.Join("testdata", file))).ExecuteTemplate(&text, part, with))
	b.create(text.String())
}

// connectPodsToHost lets pods reach the test's servers. The host has no route to the pod network.
func (b *bench) connectPodsToHost() {
	b.Helper()
	b.shell(podHost, "iptables -t nat -A POSTROUTING -p tcp -d "+machine.Gateway+" -j MASQUERADE")
}

// logPodsOnFailure logs the state and output of a namespace's pods if the test fails.
func (b *bench) logPodsOnFailure(namespace string) {
	b.Cleanup(func() {
		if b.Failed() {
			pods, _, _ := b.try("lab", "kubectl", "get", "pods,events", "-n", namespace)
			logs, _ := b.on(podHost, "tail -v -n 15 /var/log/pods/"+namespace+"_*/*/*.log")
			b.Log(pods, logs)
		}
	})
}
