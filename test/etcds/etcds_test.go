package etcds_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/etcds"
)

// Each binary reports the version that was requested.
func TestIntegrationVersions(t *testing.T) {
	for _, v := range etcds.All() {
		t.Run(v, func(t *testing.T) {
			out, err := exec.Command(etcds.Path(t, v), "--version").Output()
			if err != nil || !strings.HasPrefix(string(out), "etcd Version: "+v+"\n") {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
