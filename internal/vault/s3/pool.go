package s3

import (
	"net/http"
	"os"
	"sync"
)

// pooledConnections is how many idle connections a Pool keeps to each server.
const pooledConnections = 64

// Pool lets many targets share connections, credentials and what is known about a bucket's region.
// The zero value is ready to use.
type Pool struct {
	mu         sync.Mutex
	clients    map[Options]client
	transports map[transportKey]*http.Transport
}

// transportKey has the contents of the CA file, because each cluster may have its own copy.
type transportKey struct {
	plain, hasCA bool
	ca           string
}

// client returns a client for o. If p is nil, the client is not shared.
func (p *Pool) client(o Options) (client, error) {
	if p == nil {
		return newClient(o, transport)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clients == nil {
		p.clients, p.transports = map[Options]client{}, map[transportKey]*http.Transport{}
	}
	o.Bucket, o.Prefix = "", ""
	if c, ok := p.clients[o]; ok {
		return c, nil
	}
	c, err := newClient(o, p.transport)
	if err == nil {
		p.clients[o] = c
	}
	return c, err
}

func (p *Pool) transport(o Options) (*http.Transport, error) {
	ca, _ := os.ReadFile(o.CAFile) // creating the transport reports this error
	key := transportKey{o.Plain, o.CAFile != "", string(ca)}
	if p.transports[key] == nil {
		tr, err := transport(o)
		if err != nil {
			return nil, err
		}
		tr.MaxIdleConnsPerHost = pooledConnections
		p.transports[key] = tr
	}
	return p.transports[key], nil
}

// Close closes the idle connections.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, tr := range p.transports {
		tr.CloseIdleConnections()
	}
}
