package config

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestEveryPathHasToBeUTF8: on its way to a machine any other would become the name of
// a file that is not there.
func TestEveryPathHasToBeUTF8(t *testing.T) {
	const path = "/srv/donn\xe9es/etcd.yaml"
	for name, x := range map[string]struct {
		cfg    cluster.Config
		advice string
	}{
		"snapshots":   {cluster.Config{Snapshots: []cluster.SnapshotPlace{{Path: path}}}, "ln -s"},
		"certificate": {cluster.Config{Client: cluster.TLS{CA: path}}, "ln -s"},
		"manifest":    {cluster.Config{Members: []cluster.Member{{Run: cluster.Supervisor{StaticPod: path}}}}, "rename the manifest"},
	} {
		if err := Validate(x.cfg); err == nil || strings.Count(err.Error(), "not UTF-8") != 1 || !strings.Contains(err.Error(), x.advice) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
