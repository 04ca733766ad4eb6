package etcdflags

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRecognizeCommandLines(t *testing.T) {
	for line, want := range map[string]Confidence{
		"/usr/bin/etcd":                     SurelyEtcd,
		"etcd --name a":                     SurelyEtcd,
		"/opt/etcd-v3.5.21 --data-dir /d":   SurelyEtcd,
		"etcd grpc-proxy start":             NotEtcd,
		"etcd --version":                    NotEtcd,
		"/usr/bin/etcd-backup --data-dir x": NotEtcd,
		"etcdutl snapshot restore s.db --data-dir /d --name a --initial-cluster a=http://h:1": NotEtcd,
		"docker run etcd --data-dir /d --listen-peer-urls http://h:1":                         NotEtcd,
		"sudo etcd --data-dir /d":                      NotEtcd,
		"/opt/app --data-dir /d":                       NotEtcd,
		"/opt/app serve --data-dir=/d --name a":        MaybeEtcd,
		"/opt/app -data-dir /d -listen-peer-urls x":    MaybeEtcd,
		"/opt/app --config-file /etc/app.yaml":         MaybeEtcd,
		"kube-apiserver --etcd-servers https://h:2379": NotEtcd,
	} {
		if got := Recognize(strings.Fields(line), ""); got != want {
			t.Errorf("%s: %d, want %d", line, got, want)
		}
	}
	if got := Recognize([]string{"database"}, "/usr/lib/etcd"); got != SurelyEtcd {
		t.Errorf("etcd under another process name: got %d, want SurelyEtcd", got)
	}
}

func TestSettingsPrecedence(t *testing.T) {
	file := func(string) ([]byte, error) {
		return []byte("name: from-file\nlisten-client-urls: https://0.0.0.0:1,http://[::]:2\nclient-transport-security:\n  cert-file: c\n  client-cert-auth: true\n"), nil
	}
	env := []string{"ETCD_NAME=from-env", "ETCD_WAL_DIR=/e/member/wal", "ETCD_DATA_DIR=e", "ETCD_QUOTA="}
	s, err := Read([]string{"--name", "from-flag", "--client-cert-auth", "-data-dir=/e"}, env, "/cwd", nil)
	if err != nil {
		t.Fatal(err)
	}
	want := Settings{"name": "from-flag", "client-cert-auth": "true", "data-dir": "/e", "wal-dir": "/e/member/wal"}
	if d := cmp.Diff(want, s); d != "" {
		t.Errorf("flags before environment (-want +got):\n%s", d)
	}
	if s.WALDir("/cwd") != "" {
		t.Errorf("got walDir %s, want none for the default location", s.WALDir("/cwd"))
	}
	s, err = Read([]string{"--name", "from-flag"}, append(env, "ETCD_CONFIG_FILE=x"), "/cwd", file)
	if err != nil {
		t.Fatal(err)
	}
	want = Settings{"name": "from-file", "listen-client-urls": "https://0.0.0.0:1,http://[::]:2", "cert-file": "c", "client-cert-auth": "true"}
	if d := cmp.Diff(want, s); d != "" {
		t.Errorf("a file excludes flags and environment (-want +got):\n%s", d)
	}
	if d := cmp.Diff([]string{"https://127.0.0.1:1", "http://[::1]:2"}, s.ClientURLs()); d != "" {
		t.Errorf("wildcard URLs (-want +got):\n%s", d)
	}
	empty := Settings{}
	if empty.DataDir("/cwd") != "/cwd/default.etcd" || empty.ClientURLs()[0] != defaultClientURLs || empty.PeerURLs()[0] != defaultPeerURLs {
		t.Errorf("defaults: %s %s %s", empty.DataDir("/cwd"), empty.ClientURLs(), empty.PeerURLs())
	}
}
