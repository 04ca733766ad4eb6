package client

import "testing"

func TestForcesNewCluster(t *testing.T) {
	for text, want := range map[string]bool{
		`etcd: {local: {extraArgs: {force-new-cluster: "true"}}}`:                  true,
		`etcd: {local: {extraArgs: [{name: force-new-cluster, value: "true"}]}}`:   true,
		`etcd: {local: {extraEnvs: [{name: ETCD_FORCE_NEW_CLUSTER, value: "1"}]}}`: true,
		`etcd: {local: {extraArgs: {force-new-cluster: "false"}}}`:                 false,
		`etcd: {local: {dataDir: /var/lib/etcd}} # force-new-cluster: "true"`:      false,
		``: false,
	} {
		if got, err := forcesNewCluster(text); got != want || err != nil {
			t.Errorf("%s: %v, %v; want %v", text, got, err, want)
		}
	}
	if _, err := forcesNewCluster("etcd: {local: "); err == nil {
		t.Error("invalid YAML: got no error, want one")
	}
}
