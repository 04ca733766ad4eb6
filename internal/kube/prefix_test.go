package kube

import "testing"

func TestPrefixFinder(t *testing.T) {
	for _, c := range []struct {
		want Prefix
		keys []string
	}{
		{Root, nil},
		{Root, []string{"/a/pods/x/1", "/a/pods/x/2", "/registry/namespaces/default"}},
		{Root, []string{"compact_rev_key", "pods/x/y", "/coreos.com/network/config"}},
		{"/kubernetes.io/", []string{"/kubernetes.io/namespaces/a", "/kubernetes.io/configmaps/namespaces/a", "/openshift.io/routes/a/b"}},
		{"/registry/prod.example.com/", []string{"/registry/prod.example.com/namespaces/default"}},
		{"/b/", []string{"/a/minions/x", "/b/minions/x", "/b/secrets/x/y"}},
		{"/", []string{"/namespaces/default"}},
	} {
		var f PrefixFinder
		for _, key := range c.keys {
			f.Add([]byte(key))
		}
		if got := f.Prefix(); got != c.want || got.Standard(got.Stored(Root+"pods/a/b")) != Root+"pods/a/b" {
			t.Errorf("%v: got %q, want %q", c.keys, got, c.want)
		}
	}
}

func TestIsObjectKey(t *testing.T) {
	for key, want := range map[string]bool{
		"/registry/example.com/widgets/w": true, "/other/namespaces/kube-system": true, "/service/db/leader": false, "ledger": false, "": false,
	} {
		if got := IsObjectKey([]byte(key)); got != want {
			t.Errorf("%q: got %t, want %t", key, got, want)
		}
	}
}
