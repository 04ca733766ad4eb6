package demo

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// Client returns a client for the named members, or for all members if none is named. It does not
// wait for a connection, and reconnects quickly even after a long outage. The caller must close it.
func (c *Cluster) Client(names ...string) (*clientv3.Client, error) {
	security, err := c.clientTLS()
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		names = Names()
	}
	var endpoints []string
	for _, name := range names {
		m, ok := c.member(name)
		if !ok {
			return nil, i18n.Errorf("connect: there is no member %q", name)
		}
		endpoints = append(endpoints, m.clientURL())
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints, TLS: security, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.5, Jitter: 0.2, MaxDelay: 400 * time.Millisecond},
			MinConnectTimeout: 2 * time.Second,
		})},
	})
	if err != nil {
		return nil, i18n.Errorf("connect to %v: %w", endpoints, err)
	}
	return client, nil
}

func (c *Cluster) clientTLS() (*tls.Config, error) {
	files := c.Config().Client
	ca, err := os.ReadFile(files.CA)
	if err != nil {
		return nil, i18n.Errorf("read client certificates: %w", err)
	}
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		return nil, i18n.Errorf("read client certificates: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(ca) {
		return nil, i18n.Errorf("read client certificates: %s contains no certificate", files.CA)
	}
	return &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}, nil
}

// Ready waits until a linearizable read succeeds through every member. If ctx ends first, the error
// names the member that did not respond.
func (c *Cluster) Ready(ctx context.Context) error {
	for _, m := range c.members {
		if err := c.readyThrough(ctx, m.name); err != nil {
			return i18n.Errorf("wait for member %s (its log is %s): %w", m.name, c.LogPath(m.name), err)
		}
	}
	return nil
}

// readyThrough waits until a linearizable read succeeds through one member.
func (c *Cluster) readyThrough(ctx context.Context, name string) error {
	client, err := c.Client(name)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, end := context.WithTimeout(ctx, readyTimeout) // the member may have crashed
	defer end()
	for range wait.Every(ctx, 20*time.Millisecond) {
		try, cancel := context.WithTimeout(ctx, 2*time.Second)
		_, err = client.Get(clientv3.WithRequireLeader(try), "ready")
		cancel()
		if err == nil {
			break
		}
	}
	return errors.Join(err, ctx.Err())
}

const readyTimeout = 30 * time.Second

// Leader returns the name of the leader. It queries all members concurrently, so that a dead member
// does not delay the result.
func (c *Cluster) Leader(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	type answer struct {
		name  string
		leads bool
		err   error
	}
	answers := make(chan answer, len(c.members))
	for _, m := range c.members {
		go func() {
			leads, err := c.leads(ctx, m)
			answers <- answer{m.name, leads, err}
		}()
	}
	errs := []error{i18n.Errorf("find leader: no member reports that it is the leader")}
	for range c.members {
		a := <-answers
		if a.leads {
			return a.name, nil
		}
		errs = append(errs, a.err)
	}
	return "", errors.Join(errs...)
}

func (c *Cluster) leads(ctx context.Context, m memberPorts) (bool, error) {
	client, err := c.Client(m.name)
	if err != nil {
		return false, err
	}
	defer client.Close()
	s, err := client.Status(ctx, m.clientURL())
	if err != nil {
		return false, err
	}
	return s.Leader == s.Header.MemberId, nil
}

// MoveLeader transfers leadership to a member and waits until it is the leader. It retries until ctx ends.
func (c *Cluster) MoveLeader(ctx context.Context, to string) error {
	for {
		leader, err := c.Leader(ctx)
		if err == nil && leader == to {
			return nil
		}
		if err == nil {
			err = c.requestTransfer(ctx, leader, to)
		}
		if wait.Sleep(ctx, 50*time.Millisecond) != nil {
			return i18n.Errorf("make %s the leader: %w", to, errors.Join(err, ctx.Err()))
		}
	}
}

// requestTransfer asks the leader once to transfer its leadership.
func (c *Cluster) requestTransfer(ctx context.Context, from, to string) error {
	client, err := c.Client(from)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	list, err := client.MemberList(ctx)
	if err != nil {
		return err
	}
	for _, m := range list.Members {
		if m.Name == to {
			_, err := client.MoveLeader(ctx, m.ID)
			return err
		}
	}
	return i18n.Errorf("%s is not a member of the cluster", to)
}
