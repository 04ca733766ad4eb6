package startup

import "testing"

func TestJoinEnvFile(t *testing.T) {
	for text, want := range map[string]string{
		"ETCD_NAME=a\n#ETCD_INITIAL_CLUSTER=b\n": "ETCD_NAME=a\n#ETCD_INITIAL_CLUSTER=b\n",
		"":                                       "",
		"ETCD_INITIAL_CLUSTER=b":                 "ETCD_INITIAL_CLUSTER=a=http://x\nETCD_INITIAL_CLUSTER_STATE=existing\n",
	} {
		if next := JoinEnvFile(text, "a=http://x"); next != want {
			t.Errorf("%q becomes %q, want %q", text, next, want)
		}
	}
}
