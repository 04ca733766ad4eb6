package redact

import (
	"strings"
	"testing"
)

func TestRedactEnvironmentKeepsEtcdSettings(t *testing.T) {
	got := string(Secrets([]byte(`{"process":{"env":["ETCD_NAME=m1","ETCD_ROOT_PASSWORD=hunter2qz8","UPLOAD=hunter2qz8"]}}`)))
	if strings.Contains(got, "hunter2") || !strings.Contains(got, "ETCD_NAME=m1") {
		t.Errorf("got %s", got)
	}
}
