package putback

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// A different host, or one that is running etcd, is refused.
func TestPutBackRefuses(t *testing.T) {
	missing := []hostfiles.State{{Path: "/etc/kubernetes/pki/ca.key", Standing: hostfiles.Missing}}
	for name, k := range map[string]struct {
		look  hostfiles.Facts
		other bool
		says  string
	}{
		"the same host":                 {hostfiles.Facts{Hostname: "cp-1"}, false, ""},
		"a new name":                    {hostfiles.Facts{Hostname: "debian", Expected: []string{"10.0.0.11"}, Has: []string{"10.0.0.11"}}, false, ""},
		"another host":                  {hostfiles.Facts{Hostname: "laptop", Expected: []string{"10.0.0.11"}}, false, "--address cp-1=root@ADDRESS"},
		"another host, accepted":        {hostfiles.Facts{Hostname: "laptop", Expected: []string{"10.0.0.11"}}, true, ""},
		"it runs etcd":                  {hostfiles.Facts{Hostname: "cp-1", Running: []string{"etcd1"}, Files: missing}, false, "etcd1"},
		"etcd runs, no file is missing": {hostfiles.Facts{Hostname: "cp-1", Running: []string{"etcd1"}}, false, ""},
	} {
		l := Line{Host: "cp-1", bundle: bundle.Host{Name: "cp-1", Hostname: "cp-1"}}
		l.evaluate(k.look, nil, k.other)
		if (k.says == "") != (l.Why == "") || !strings.Contains(l.Why, k.says) {
			t.Errorf("%s: got %q, want %q", name, l.Why, k.says)
		}
	}
}

func TestOverrideAddressesInheritsSudo(t *testing.T) {
	for address, want := range map[string]bool{"ops@10.0.0.1": true, "root@10.0.0.1": false} {
		cfg := cluster.Config{Hosts: []cluster.Host{{Name: "a", Via: cluster.ViaLocal}, {Name: "b", Via: cluster.ViaSSH, Address: "ops@10.0.0.2", Sudo: true}}}
		if err := OverrideAddresses(&cfg, []string{"a=" + address}); err != nil || cfg.Hosts[0].Sudo != want {
			t.Errorf("%s: %+v, %v; want sudo %v", address, cfg.Hosts[0], err, want)
		}
	}
}
