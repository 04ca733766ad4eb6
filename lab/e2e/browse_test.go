package e2e

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestBrowse checks that, with all writers stopped, kubectl prints the same for a snapshot as for
// the live API, for every resource in API discovery.
func TestBrowse(t *testing.T) {
	b := cleanLab(t)
	b.enableEncryption()
	b.shop(7)
	b.init()
	b.stopWriters()
	b.snapshot("cp-1", "/var/tmp/browse")
	resources := slices.DeleteFunc(strings.Fields(b.kubectl("api-resources --verbs=list -o name")),
		func(r string) bool { return r == "componentstatuses" }) // not in etcd
	if len(resources) < 50 {
		t.Fatalf("discovery lists %v, want at least 50 resources", resources)
	}
	// Exclude the API servers' identity leases, which they keep renewing.
	all := " -A -l !apiserver.kubernetes.io/identity " + strings.Join(resources, ",")
	browse := []string{"browse", filepath.Join(b.dir, "snapshot", "s.db"), "--", b.kubectlPath()}
	lines := 0
	for _, line := range []string{"get -o yaml --show-managed-fields" + all, "get --chunk-size=20" + all, "get -o wide" + all, "describe" + all, "explain widgets.spec"} {
		want, got := b.kubectl(line), b.run("salvor", slices.Concat(browse, strings.Fields(line))...)
		if !strings.Contains(line, "yaml") {
			want, got = stripAges(want), stripAges(got)
		}
		if d := cmp.Diff(strings.Split(want, "\n"), strings.Split(got, "\n")); d != "" {
			t.Errorf("kubectl %s (-API server +browse):\n%s", strings.TrimSuffix(line, all), lastLines(d, 120))
		}
		lines += strings.Count(want, "\n")
	}
	b.logMeasurement("browse: %d resources and %d lines compared", len(resources), lines)
}

// stripAges masks the ages in kubectl's output and collapses the padding, which depends on them.
func stripAges(text string) string {
	text = regexp.MustCompile(`\b(\d+[ydhms])+\b`).ReplaceAllString(text, "AGE")
	return regexp.MustCompile(` +`).ReplaceAllString(text, " ")
}

// stopWriters freezes kubelets, controllers and schedulers.
func (b *bench) stopWriters() {
	b.Helper()
	for _, m := range b.lab.Machines {
		_, err := b.on(m.Name, "kill -STOP $(pidof kubelet kube-controller-manager kube-scheduler)")
		b.must(err)
	}
}
