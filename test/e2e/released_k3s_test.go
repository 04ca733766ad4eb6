package e2e

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/salvor-project/salvor/internal/config"
)

// A backup that a released version took of k3s can be read with only the recovery key. Its token
// opens the encrypted Secrets. released/k3s/keep.sh adds a version.
func TestIntegrationReleasedK3sBackup(t *testing.T) {
	eachArchive(t, "released/k3s", func(t *testing.T, a unpackedArchive) {
		key, err := age.GenerateX25519Identity()
		must(t, err)
		vault := " --identity identity.txt --target " + a.dir + "/vault"
		a.salvor("vault ls"+vault).want(t, 0, "passed")
		a.salvor("vault check"+vault).want(t, 0, "intact")
		refused := a.salvor("vault get --bundle bundle" + vault) // that key file names no signer
		refused.want(t, 20, "--trust")
		vault += " --trust " + regexp.MustCompile(`salvor-verify-1:[\w+/=-]+`).FindString(refused.err)
		a.salvor("vault get --bundle bundle"+vault).want(t, 0)
		a.salvor(fmt.Sprint("export vault:newest --to out --recipient ", key.Recipient(), vault)).want(t, 0)

		cfg, err := config.Load(a.dir + "/bundle/salvor.yaml")
		if err != nil || len(cfg.Members) != 3 || !cfg.Embedded() {
			t.Errorf("got the members %+v (%v), want three embedded ones", cfg.Members, err)
		}
		for _, m := range cfg.Members {
			if token := a.read("bundle/hosts/" + m.Host + "/var/lib/rancher/k3s/server/token"); !bytes.Contains(token, []byte("::server:")) {
				t.Errorf("the backup of %s has no server token", m.Host)
			}
		}
		r, err := age.Decrypt(armor.NewReader(bytes.NewReader(a.read("out/namespaces/default/secrets/db.yaml.age"))), key)
		must(t, err)
		if secret, err := io.ReadAll(r); err != nil || !bytes.Contains(secret, []byte("password: ZXhhbXBsZQ==")) {
			t.Errorf("got %s (%v), want the Secret's password", secret, err)
		}
	})
}
