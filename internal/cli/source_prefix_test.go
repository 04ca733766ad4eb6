package cli

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestAnotherEtcdPrefixIsFound reads data that is stored as OpenShift stores it.
func TestAnotherEtcdPrefixIsFound(t *testing.T) {
	w, dir := pricedWorld(t), t.TempDir()
	all, err := w.Client.Delete(t.Context(), "/registry/", clientv3.WithPrefix(), clientv3.WithPrevKV())
	check(t, err)
	put := func(key string, value []byte) int64 {
		r, err := w.Client.Put(t.Context(), key, string(value))
		check(t, err)
		return r.Header.Revision
	}
	block, err := aes.NewCipher([]byte("sixteen bytes lo"))
	check(t, err)
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	check(t, err)
	for _, kv := range all.PrevKvs {
		key := strings.Replace(string(kv.Key), "/registry/", "/kubernetes.io/", 1)
		if strings.HasSuffix(key, "/shop/settings") { // this provider authenticates the key
			kv.Value = gcm.Seal([]byte("k8s:enc:aesgcm:v1:key1:"), nil, kv.Value, []byte(key))
		}
		put(key, kv.Value)
	}
	_, err = w.Client.Compact(t.Context(), put("/openshift.io/routes/shop/web", []byte("{}")), clientv3.WithCompactPhysical())
	check(t, err)
	check(t, os.WriteFile(dir+"/keys", bytes.Replace(readBytes(t, w.Keys), []byte("aescbc"), []byte("aesgcm"), 1), 0o600))
	check(t, os.Rename(w.Snapshot(), dir+"/before.db"))
	_, err = w.Client.Delete(t.Context(), "/kubernetes.io/configmaps/default/price")
	check(t, err)
	names := strings.NewReplacer("DIR", dir, "AFTER", w.Snapshot())
	for line, want := range map[string]string{
		"snapshot ls DIR/before.db configmaps/default":                          "/kubernetes.io/configmaps/default/price",
		"snapshot get DIR/before.db configmaps/default/price --raw":             rightPrice,
		"snapshot inspect DIR/before.db --content":                              "/kubernetes.io/configmaps/shop/",
		"snapshot diff DIR/before.db AFTER -o json":                             `"resource":"configmaps"`,
		"backup export DIR/before.db --dry-run":                                 "--etcd-prefix=/kubernetes.io",
		"backup browse DIR/before.db -- true":                                   "1 key is outside that prefix",
		"backup export DIR/before.db --to DIR/out --encryption-config DIR/keys": "objects written",
	} {
		if r := runInProcess(t, strings.Fields(names.Replace(line))...); !strings.Contains(r.out+r.err, want) {
			t.Errorf("%s: want %q in\n%s%s", line, want, r.out, r.err)
		}
	}
	if got := readBytes(t, dir+"/out/namespaces/shop/configmaps/settings.yaml"); !bytes.Contains(got, []byte("mode: new")) {
		t.Errorf("the encrypted ConfigMap was exported as\n%s", got)
	}
}
