package sftp

import (
	"context"
	"errors"
	"net"
	"os"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh/trust"
)

// Dial opens an SSH connection to the target's machine.
type Dial func(ctx context.Context) (*ssh.Client, error)

// WithKey dials addr (host:port) as user with the private key in keyFile, and
// takes only a host key that knownHosts lists.
func WithKey(addr, user, keyFile, knownHosts string) Dial {
	return func(ctx context.Context) (*ssh.Client, error) {
		pem, err := os.ReadFile(keyFile)
		if err != nil {
			return nil, i18n.Errorf("read SSH key: %w", err)
		}
		signer, err := ssh.ParsePrivateKey(pem)
		if locked := new(ssh.PassphraseMissingError); errors.As(err, &locked) {
			return nil, i18n.Errorf("the SSH key %s has a passphrase, and backups run without a person: give this target a key of its own (`ssh-keygen -t ed25519 -N ''`)", keyFile)
		}
		if err != nil {
			return nil, i18n.Errorf("read SSH key %s: %w", keyFile, err)
		}
		signers, unusable := trust.Certified(signer, keyFile, nil) // the key may do without its certificate
		hosts, err := trust.Read(knownHosts)
		if err != nil {
			return nil, err
		}
		d := net.Dialer{Timeout: 10 * time.Second}
		conn, err := d.DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
		defer stop()
		c, chans, reqs, err := ssh.NewClientConn(conn, addr, &ssh.ClientConfig{
			User: user, Auth: []ssh.AuthMethod{ssh.PublicKeys(signers...)}, HostKeyCallback: hosts.Check,
			HostKeyAlgorithms: hosts.Algorithms(addr), Timeout: 10 * time.Second,
		})
		if err != nil {
			_ = conn.Close() // it is given up
			return nil, errors.Join(err, unusable)
		}
		return ssh.NewClient(c, chans, reqs), nil
	}
}

// keepAlive closes a connection whose server does not answer, so that nobody
// waits for it; it ends with the connection.
func keepAlive(conn *ssh.Client) {
	for {
		answered := make(chan error, 1)
		go func() {
			_, _, err := conn.SendRequest("keepalive@openssh.com", true, nil)
			answered <- err
		}()
		select {
		case err := <-answered:
			if err != nil {
				return
			}
		case <-time.After(silence):
			_ = conn.Close() // it is given up
			return
		}
		time.Sleep(silence / 2)
	}
}

// silence is how long a server may say nothing.
const silence = 30 * time.Second
