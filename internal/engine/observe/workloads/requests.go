package workloads

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

const (
	dnsPort = 53
	// requestTimeout lets TCP send a lost SYN again.
	requestTimeout = 1500 * time.Millisecond
	// tries is the number of requests to an address, because a Service has several endpoints.
	tries = 8
	// anyTry is enough to show that a Service works, although it may still have an endpoint that is gone.
	// nearlyAllTries shows that none of its endpoints is cut off.
	anyTry, nearlyAllTries = 1, tries - 1
	// maxEndpoints limits the DNS pods to which a node connects.
	maxEndpoints = 5
)

// tryOften makes a request several times at once, and returns as soon as enough have succeeded.
func tryOften(ctx context.Context, address string, enough int, request func(context.Context) error) cluster.NodeRequest {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	results := make(chan error, tries)
	for range tries {
		go func() { results <- request(ctx) }()
	}
	var first error
	for range tries {
		if err := <-results; err != nil {
			first = cmp.Or(first, err)
		} else if enough--; enough == 0 {
			return cluster.NodeRequest{Address: address}
		}
	}
	// The cause comes last. What precedes it has the local port, and names the host's own DNS server.
	cause := first.Error()[strings.LastIndex(first.Error(), ": ")+1:]
	return cluster.NodeRequest{Address: address, Error: strings.TrimSpace(cause)}
}

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, address)
}

func connect(ctx context.Context, address string) error {
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}

// reachPod connects to a pod. A refusal also shows that it was reached.
func reachPod(ctx context.Context, ip string, port int) cluster.NodeRequest {
	return tryOften(ctx, ip, anyTry, func(ctx context.Context) error {
		if err := connect(ctx, net.JoinHostPort(ip, strconv.Itoa(port))); !errors.Is(err, syscall.ECONNREFUSED) {
			return err
		}
		return nil
	})
}

// nameMismatch returns the error that pods get if a server's certificate is not for its address, or "".
func nameMismatch(ctx context.Context, address, ip string) string {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var mismatch string
	dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error { //nolint:gosec // nothing is sent
		if err := s.PeerCertificates[0].VerifyHostname(ip); err != nil {
			mismatch = err.Error()
		}
		return nil
	}}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return "" // the API server's own link shows that
	}
	_ = conn.Close()
	return mismatch
}

// query looks up the Service "kubernetes" at a DNS server. If the cluster's domain is unknown, any response will do.
func (n Node) query(ctx context.Context, server string, enough int, open dialer) cluster.NodeRequest {
	name := "kubernetes.default.svc." + strings.TrimSuffix(cmp.Or(n.Domain, "cluster.local"), ".") + "."
	family := "ip4"
	if strings.Contains(server, ":") {
		family = "ip6"
	}
	return tryOften(ctx, server, enough, func(ctx context.Context) error {
		r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return open(ctx, network, net.JoinHostPort(server, strconv.Itoa(dnsPort)))
		}}
		_, err := r.LookupIP(ctx, family, name)
		if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && dnsErr.IsNotFound && n.Domain == "" {
			return nil
		}
		return err
	})
}

// connectToEndpoints tests the pod network with the ready endpoints of the DNS Service, which every node must be able to reach.
func (n Node) connectToEndpoints(ctx context.Context, s corev1.Service) ([]cluster.NodeRequest, error) {
	all, err := n.API.ServiceEndpoints(ctx, s.Namespace, s.Name)
	ready := []cluster.NodeRequest{}
	for _, e := range all {
		if typed.EndpointReady(e) && len(e.Addresses) > 0 && len(ready) < maxEndpoints {
			ready = append(ready, cluster.NodeRequest{Address: e.Addresses[0], Node: *cmp.Or(e.NodeName, new(string))})
		}
	}
	return wait.Parallel(ready, func(pod cluster.NodeRequest) cluster.NodeRequest {
		r := reachPod(ctx, pod.Address, dnsPort)
		r.Node = pod.Node
		return r
	}), err
}
