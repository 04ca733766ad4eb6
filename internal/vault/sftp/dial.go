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

// Dial opens an SSH connection to the target's host.
type Dial func(ctx context.Context) (*ssh.Client, error)

// WithKey returns a Dial that connects to addr (host:port) as user, with the private key in
// keyFile. It accepts only host keys listed in knownHosts.
func WithKey(addr, user, keyFile, knownHosts string) Dial {
	return func(ctx context.Context) (*ssh.Client, error) {
		pem, err := os.ReadFile(keyFile)
		if err != nil {
			return nil, i18n.Errorf("read SSH key: %w", err)
		}
		signer, err := ssh.ParsePrivateKey(pem)
		if locked := new(ssh.PassphraseMissingError); errors.As(err, &locked) {
			return nil, i18n.Errorf("the SSH key %s has a passphrase, but backups run unattended: create a separate key for this target (`ssh-keygen -t ed25519 -N ''`)", keyFile)
		}
		if err != nil {
			return nil, i18n.Errorf("read SSH key %s: %w", keyFile, err)
		}
		signers, unusable := trust.Certified(signer, keyFile, nil) // the key may work without its certificate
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
			_ = conn.Close() // the handshake error is the one to report
			return nil, errors.Join(err, unusable)
		}
		return ssh.NewClient(c, chans, reqs), nil
	}
}

// keepAlive closes the connection if the server stops responding, so that requests do not hang. It
// returns when the connection is closed.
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
		case <-time.After(keepAliveTimeout):
			_ = conn.Close() // the connection is already dead
			return
		}
		time.Sleep(keepAliveTimeout / 2)
	}
}

// keepAliveTimeout is how long the server may take to answer a keepalive.
const keepAliveTimeout = 30 * time.Second
