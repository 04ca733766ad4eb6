package node

import (
	"strings"
	"testing"
)

func TestIsKubeadmUpgrade(t *testing.T) {
	for command, want := range map[string]bool{
		"kubeadm upgrade apply v1.32.3": true, "/root/kubeadm-1.32 --v=5 upgrade node": true,
		"kubeadm upgrade plan": false, "kubeadm upgrade apply --dry-run": false, "ssh cp-1 kubeadm upgrade node": false, "": false,
	} {
		if got := IsKubeadmUpgrade(strings.Fields(command)); got != want {
			t.Errorf("%q: got %t, want %t", command, got, want)
		}
	}
}
