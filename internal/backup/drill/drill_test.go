package drill

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

func TestEvaluate(t *testing.T) {
	record := func(machine string, seconds float64, objects map[string]int) Record {
		return Record{Machine: machine, Phases: []Phase{{Seconds: seconds}}, Objects: objects}
	}
	usual := map[string]int{"pods": 10, "hats": 1, "events": 99}
	earlier := []Record{record("a", 50, nil), record("a", 500, nil), record("a", 10, usual), {Phases: []Phase{{Error: "no"}}}}
	for _, c := range []struct {
		Record
		want string
	}{
		{record("a", 60, map[string]int{"pods": 1, "hats": 0}), ""}, {record("a", 61, usual), "slower "}, {record("b", 121, usual), "objective "},
		{record("a", 1, map[string]int{"pods": 0}), "vanished vanished "}, {earlier[3], "failed "},
		{Record{Machine: "a", Phases: []Phase{{Name: LogPhase, Seconds: 30}, {Seconds: 60}}, Objects: usual}, ""},
	} {
		got := ""
		c.Evaluate(earlier, cluster.Objectives{RTO: cluster.Duration(2 * time.Minute)})
		for _, f := range c.Findings {
			got += f.Code + " "
		}
		if got != c.want {
			t.Errorf("%+v: got findings %q, want %q", c.Record, got, c.want)
		}
	}
}

func TestFlagsFromSystemdUnit(t *testing.T) {
	h := bundle.Host{Files: []bundle.File{
		{Path: "/etc/k/env", Data: []byte(`OPTS="--etcd-prefix /r --oidc-issuer-url=https://idp --encryption-provider-config=/etc/k/pki/e"`)},
		{Path: "/etc/k/pki", Link: "../ssl"}, {Path: "/etc/ssl/e", Data: []byte("keys")},
		{Path: "/lib/systemd/system/api.service", Data: []byte("[Service]\nEnvironmentFile=-/etc/k/env\nExecStart=/bin/kube-apiserver $OPTS\n")},
	}}
	dir := t.TempDir()
	for keys, want := range map[string]string{"keys": "[--etcd-prefix=/r --encryption-provider-config=" + dir, "": "does not contain /etc/k/pki/e",
		"{kind: EncryptionConfiguration, resources: [{resources: [secrets], providers: [{kms: {name: cloud}}]}]}": "KMS"} {
		h.Files[2].Data = append([]byte(nil), keys...)
		if got := fmt.Sprint(Flags(h.Command(cluster.Component{Systemd: "api"}), dir)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
