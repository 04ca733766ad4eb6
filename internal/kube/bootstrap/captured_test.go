package bootstrap

import (
	"bytes"
	"os"
	"testing"
)

// The files are from a snapshot of k3s in the lab.
func TestDataWrittenByK3s(t *testing.T) {
	read := func(kind string) []byte {
		b, err := os.ReadFile("testdata/k3s-1.35." + kind)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	e := Entries{}
	e.Add("/bootstrap/83ee9798fb40", read("bootstrap"))
	d, err := e.Open(string(read("token")))
	if err != nil || len(d.Files) != len(paths()) {
		t.Fatalf("got %d files, %v; want %d", len(d.Files), err, len(paths()))
	}
	keys, err := d.Encryption()
	if err != nil {
		t.Fatal(err)
	}
	if plain, err := keys.Decrypt("/registry/secrets/default/encrypted", read("secret")); !bytes.Contains(plain, []byte("swordfish")) {
		t.Errorf("the Secret is %q, %v", plain, err)
	}
}
