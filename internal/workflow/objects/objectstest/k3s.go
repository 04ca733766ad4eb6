package objectstest

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube/bootstrap/bootstraptest"
)

// Token opens the data that AddBootstrap stores.
const Token = "K10abc::server:token-of-the-test"

// AddBootstrap stores the encryption configuration as k3s does. It returns the path of a token file.
func (w *World) AddBootstrap() string {
	w.Helper()
	key, value := bootstraptest.Entry("token-of-the-test", Renewed(), map[string]string{"EncryptionConfig": encryptionConfig})
	w.put(key, string(value))
	return w.write("token", []byte(Token+"\n"))
}

// PutEncrypted writes an encrypted Secret in kube-system.
func (w *World) PutEncrypted(name string, data map[string][]byte) {
	w.Helper()
	w.put("/registry/secrets/kube-system/"+name, encrypted(w.encode(&corev1.Secret{ObjectMeta: about("kube-system", name), Data: data})))
}

// Zip compresses a snapshot as k3s does. It creates the directory of to, and returns to.
func Zip(t testing.TB, snapshot, to string) string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	content, readErr := os.ReadFile(snapshot)
	f, err := z.Create("snapshot")
	if err == nil {
		_, err = f.Write(content)
	}
	if err := errors.Join(readErr, err, z.Close(), os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, b.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	return to
}

// Corrupt makes the content of a file from Zip differ from its checksum.
func Corrupt(t testing.TB, zipped string) string {
	t.Helper()
	b, err := os.ReadFile(zipped)
	if err == nil {
		b[bytes.LastIndex(b, []byte("PK\x01\x02"))+16]++ // the CRC in the central directory
		err = os.WriteFile(zipped, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return zipped
}
