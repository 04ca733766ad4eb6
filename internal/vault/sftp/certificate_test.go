package sftp_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/vault/sftp"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// The server's host key and its users are signed by SSH CAs, as is common at larger sites.
func TestIntegrationCertificates(t *testing.T) {
	hosts, users, dir := sshtest.NewCA(t), sshtest.NewCA(t), t.TempDir()
	tomorrow := time.Now().Add(24 * time.Hour)
	write := func(name, text string) string {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	host, user := filepath.Join(dir, "host"), filepath.Join(dir, "user")
	hosts.Certify(t, host, sshtest.WriteKey(t, host, ""), ssh.HostCert, tomorrow, "127.0.0.1")
	s := sshtest.Start(t, "HostKey "+host, "HostCertificate "+host+"-cert.pub", "TrustedUserCAKeys "+write("users", users.Key()), "Subsystem sftp internal-sftp")
	s.Authorize(t)
	users.Certify(t, user, sshtest.WriteKey(t, user, ""), ssh.UserCert, tomorrow, s.User)
	open := func(known string) *sftp.Target {
		one, err := sftp.New("nas", cluster.VaultSFTP{Address: s.User + "@" + s.Address(), Path: dir, Identity: user, KnownHosts: known}, sshconfig.Config{}, target.Properties{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { one.Close() })
		return one
	}
	one := open(write("known", "@cert-authority * "+hosts.Key()))
	if err := one.Put(t.Context(), "a/f", strings.NewReader("x"), target.PutOptions{}); err != nil {
		t.Error(err)
	}
	if _, err := open(write("other", "@cert-authority * "+users.Key())).List(t.Context(), ""); !errors.Is(err, target.ErrDenied) {
		t.Errorf("host signed by another CA: got %v, want ErrDenied", err)
	}
}
