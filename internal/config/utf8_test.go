package config

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// A path that is not UTF-8 would be mangled on its way to a host, and refer to a file that does not
// exist.
func TestPathsMustBeUTF8(t *testing.T) {
	const path = "/srv/donn\xe9es/etcd.yaml"
	for name, x := range map[string]struct {
		cfg    cluster.Config
		advice string
	}{
		"snapshots":   {cluster.Config{Snapshots: []cluster.SnapshotPlace{{Path: path}}}, "ln -s"},
		"certificate": {cluster.Config{Client: cluster.TLS{CA: path}}, "ln -s"},
		"manifest":    {cluster.Config{Members: []cluster.Member{{Run: cluster.Supervisor{StaticPod: path}}}}, "rename the manifest"},
	} {
		if err := Validate(x.cfg); err == nil || strings.Count(err.Error(), "not valid UTF-8") != 1 || !strings.Contains(err.Error(), x.advice) {
			t.Errorf("%s: got %v, want one UTF-8 error that mentions %q", name, err, x.advice)
		}
	}
}
