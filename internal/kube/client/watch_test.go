package client_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/typed"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationAwaitPods(t *testing.T) {
	type object = map[string]any
	const pods = "/api/v1/namespaces/kube-system/pods"
	ctx := wait.Context(t)
	c, err := client.Open(apiserver.Start(t).Kubeconfig, "")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	send := func(method, path string, body any) {
		if _, err := c.Do(ctx, method, path, body, nil); err != nil {
			t.Fatal(err)
		}
	}
	send(http.MethodPost, "/api/v1/namespaces/kube-system/serviceaccounts", object{"metadata": object{"name": "default"}})
	for _, name := range []string{"deleted", "ignored", "slow"} {
		send(http.MethodPost, pods, object{"metadata": object{"name": name}, "spec": object{"containers": []object{{"name": "c", "image": "none"}}}})
	}
	var seenReady []string
	err = c.AwaitPods(ctx, func(p typed.Pod) bool {
		switch {
		case p.Ready:
			seenReady = append(seenReady, p.Name)
		case p.Name == "slow": // the list has been read, so only the watch shows these changes
			send(http.MethodDelete, pods+"/deleted", nil)
			send(http.MethodPut, pods+"/slow/status", object{"metadata": object{"name": "slow"}, "status": object{"conditions": []object{{"type": "Ready", "status": "True"}}}})
		}
		return !p.Ready && p.Name != "ignored"
	})
	if err != nil || !slices.Equal(seenReady, []string{"slow"}) {
		t.Errorf("returned %v after seeing %q ready, want nil after slow", err, seenReady)
	}
}
