// Package login connects to machines that salvor.yaml does not list. It works out their SSH settings
// and whether they need sudo. It does not check which machine answers.
package login

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// Dialer logs in to hosts. It is safe for concurrent use.
type Dialer struct {
	// Transport and Version are those of the workflow.
	Transport func(cluster.Host) (transport.Transport, error)
	Version   string
	// Timeout limits one login, without the time at prompts.
	Timeout time.Duration
	// Trust asks whether to accept an unknown host key. If it is nil, such a key is an error.
	Trust func(*ssh.HostKeyError) (bool, error)

	creating, asking sync.Mutex
}

// Dial checks that the login works, and returns the host's client, which the caller closes. The
// client uses sudo if the user is not root and may do so. A host with its own state directory is
// left as given, because that directory may belong to the user.
func (d *Dialer) Dial(ctx context.Context, h cluster.Host) (*rpc.Host, error) {
	return d.DialFrom(ctx, cluster.Host{}, h)
}

// unlistedTransport returns the transport for a first login, or nil if the host does not use SSH.
func (d *Dialer) unlistedTransport(h cluster.Host) (*ssh.Transport, error) {
	h.Name = h.Address // so that suggested commands work without salvor.yaml
	t, err := d.newTransport(h)
	remote, _ := t.(*ssh.Transport)
	return remote, err
}

func (d *Dialer) dial(ctx context.Context, h cluster.Host, remote *ssh.Transport) (*rpc.Host, error) {
	if remote != nil {
		sudo, err := d.logIn(ctx, h, remote)
		if errors.Is(err, ssh.ErrHostKey) && d.Trust != nil {
			if err = d.accept(ctx, remote); err == nil {
				sudo, err = d.logIn(ctx, h, remote)
			}
		}
		if err != nil {
			return nil, err
		}
		h.Sudo = h.Sudo || sudo
	}
	t, err := d.newTransport(h)
	if err != nil {
		return nil, err
	}
	return rpc.New(h, t, d.Version), nil
}

func (d *Dialer) newTransport(h cluster.Host) (transport.Transport, error) {
	d.creating.Lock()
	defer d.creating.Unlock()
	return d.Transport(h)
}

func (d *Dialer) logIn(ctx context.Context, h cluster.Host, t *ssh.Transport) (sudo bool, err error) {
	ctx, cancel := t.WithTimeout(ctx, d.Timeout)
	defer cancel()
	if h.StatePath() != cluster.DefaultStateDir {
		return false, t.LogIn(ctx)
	}
	return t.CanSudo(ctx)
}

// accept asks about one host at a time, so the key of a shared jump host is offered only once.
func (d *Dialer) accept(ctx context.Context, t *ssh.Transport) error {
	d.asking.Lock()
	defer d.asking.Unlock()
	_, err := t.Accept(ctx, d.Trust)
	return err
}
