package discover

import (
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
)

func etcdUnit(name string, port int, flags string) string {
	return fmt.Sprintf("-- usr/lib/systemd/system/%[1]s.service --\n[Service]\nExecStart=/usr/bin/etcd --name %[1]s --data-dir /var/lib/%[1]s "+
		"--advertise-client-urls http://10.0.0.1:%d --initial-advertise-peer-urls http://10.0.0.1:%d %s\n", name, port, port+1, flags)
}

const (
	apiServerUnit = `-- etc/systemd/system/kube-apiserver.service --
[Service]
ExecStart=/usr/bin/kube-apiserver --etcd-servers=http://127.0.0.1:2379 --etcd-cafile=/ca --etcd-certfile=/cert --etcd-keyfile=/key
`
	adminKubeconfig = "-- root/admin.kubeconfig --\nclusters: [{name: kubernetes}]\n"
)

func surveyFiles(t *testing.T, files string) Found {
	t.Helper()
	found, err := Host(t.Context(), Options{Root: unpack(t, files), Proc: newTable(t).path, Survey: true})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestWhatEtcdAcceptsIsOneValidMember(t *testing.T) {
	plain := etcdUnit("etcd", 2379, "")
	for name, files := range map[string]string{
		"WAL inside":                    etcdUnit("etcd", 2379, "--wal-dir /var/lib/etcd/wal"),
		"auto-tls":                      etcdUnit("etcd", 2379, "--auto-tls --cert-file /cert --key-file /key"),
		"absolute alias":                plain + "-- etc/systemd/system/a.service -> /usr/lib/systemd/system/etcd.service --\n",
		"relative alias":                plain + "-- usr/lib/systemd/system/etcd3.service -> etcd.service --\n",
		"only the second etcd has data": plain + etcdUnit("etcd-events", 2383, "") + "-- var/lib/etcd-events/member/snap/db --\n",
		"the API server's etcd":         plain + etcdUnit("calico", 2383, "") + apiServerUnit + adminKubeconfig,
	} {
		t.Run(name, func(t *testing.T) {
			found := surveyFiles(t, files)
			if err := config.Validate(found.Config); err != nil || len(found.Questions) > 0 {
				t.Errorf("got %v and the questions %q, want neither", err, found.Questions)
			}
			if m := found.Config.Members; len(m) != 1 || m[0].Run.Systemd != "etcd.service" {
				t.Errorf("got %+v, want only etcd.service", m)
			}
		})
	}
}

func TestAPIServerWithoutKubeletOrMember(t *testing.T) {
	cfg := surveyFiles(t, apiServerUnit+adminKubeconfig).Config
	if n := cfg.APIServers(); len(n) != 1 || n[0].HasKubelet() {
		t.Errorf("got %+v, want an API server without a kubelet", n)
	}
	if want := (cluster.TLS{CA: "/ca", Cert: "/cert", Key: "/key"}); cfg.Client != want {
		t.Errorf("got the client files %+v, want %+v", cfg.Client, want)
	}
	found := surveyFiles(t, apiServerUnit+etcdUnit("etcd", 2379, ""))
	if err := config.Validate(found.Config); err != nil || len(found.Questions) != 1 {
		t.Errorf("without a kubeconfig: got %v and %q, want a valid configuration and one question", err, found.Questions)
	}
}
