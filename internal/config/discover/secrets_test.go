package discover

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSecretsAndForceNewClusterAreDropped(t *testing.T) {
	env, left := neededEnv([]string{
		"PATH=/bin", "HOME=/root", "ETCD_NAME=a", "ETCD_INITIAL_CLUSTER_TOKEN=t", "ETCD_DISCOVERY_PASSWORD=p", "ETCD_FORCE_NEW_CLUSTER=true",
		"ETCD_DISCOVERY_ENDPOINTS=https://u:p@h:1", "GOMEMLIMIT=1GiB", "AWS_SECRET_ACCESS_KEY=s", "ETCD_EMPTY=",
	})
	if d := cmp.Diff([]string{"ETCD_INITIAL_CLUSTER_TOKEN=t", "ETCD_NAME=a", "GOMEMLIMIT=1GiB"}, env); d != "" {
		t.Errorf("environment (-want +got):\n%s", d)
	}
	if d := cmp.Diff([]string{"ETCD_DISCOVERY_PASSWORD", "ETCD_FORCE_NEW_CLUSTER", "ETCD_DISCOVERY_ENDPOINTS"}, left); d != "" {
		t.Errorf("dropped (-want +got):\n%s", d)
	}
	argv, left := safeCommand(strings.Fields("etcd --discovery-password geheim --name a --force-new-cluster --discovery-user=u:p --data-dir /d"))
	if d := cmp.Diff(strings.Fields("etcd --name a --data-dir /d"), argv); d != "" {
		t.Errorf("command (-want +got):\n%s", d)
	}
	if d := cmp.Diff([]string{"--discovery-password", "--force-new-cluster", "--discovery-user"}, left); d != "" {
		t.Errorf("dropped (-want +got):\n%s", d)
	}
}
