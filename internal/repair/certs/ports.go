package certs

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
)

// reloadDelay is how long a component may take to notice a changed file. Kubernetes components
// check once a minute.
const reloadDelay = 90 * time.Second

// tlsEndpoint is a URL that a component serves, with the certificate file that it should present.
type tlsEndpoint struct{ program, url, file string }

func tlsEndpoints(p node.Program) []tlsEndpoint {
	var out []tlsEndpoint
	if p.Name == programEtcd {
		for _, l := range []struct{ urls, file string }{{"listen-client-urls", "cert-file"}, {"listen-peer-urls", "peer-cert-file"}} {
			for raw := range strings.SplitSeq(p.Flags[l.urls], ",") {
				if u, err := url.Parse(strings.TrimSpace(raw)); err == nil && u.Scheme == "https" && u.Port() != "" {
					out = append(out, tlsEndpoint{p.Name, localURL(u.Hostname(), u.Port()), p.Flags[l.file]})
				}
			}
		}
		return out
	}
	port, host := p.Flags["secure-port"], p.Flags["bind-address"]
	if p.Name == programKubelet {
		port, host = p.Flags["port"], p.Flags["address"]
	}
	defaultPorts := map[string]string{programAPIServer: "6443", programControllers: "10257", programScheduler: "10259", programKubelet: "10250"}
	port = cmp.Or(port, defaultPorts[p.Name])
	if port == "" || port == "0" {
		return nil
	}
	return []tlsEndpoint{{p.Name, localURL(host, port), p.Flags["tls-cert-file"]}}
}

func localURL(host, port string) string {
	switch host {
	case "", "0.0.0.0", "::":
		host = "127.0.0.1"
	}
	return "https://" + net.JoinHostPort(host, port)
}

// probePorts records the certificates that are actually served. It omits ports that do not respond;
// other checks report whether a component is running.
func (r *reader) probePorts(ctx context.Context, programs []node.Program, builtIn ...distro.Port) {
	var all []tlsEndpoint
	for _, p := range builtIn {
		all = append(all, tlsEndpoint{p.Program, p.URL, p.File})
	}
	seen := map[string]bool{}
	for _, p := range programs {
		for _, d := range tlsEndpoints(p) {
			if d.file == "" && d.program == programKubelet {
				d.file = r.kubeletServingCert()
			}
			if !seen[d.url] {
				seen[d.url] = true
				all = append(all, d)
			}
		}
	}
	found := make([]*Port, len(all))
	var wg sync.WaitGroup
	for i, d := range all {
		wg.Go(func() {
			if c, err := pki.Served(ctx, d.url, useServer); err == nil {
				found[i] = &Port{Program: d.program, URL: d.url, Certificate: c}
			}
		})
	}
	wg.Wait()
	for i, p := range found {
		if p != nil {
			r.compareWithFile(p, all[i].file)
			r.list.Ports = append(r.list.Ports, *p)
		}
	}
}

// compareWithFile sets the port's file, and marks the port if it presents another certificate than that file.
func (r *reader) compareWithFile(p *Port, file string) {
	if file == "" {
		return
	}
	known := r.indexesOf(file)
	if len(known) == 0 {
		return
	}
	c := r.list.Certificates[known[0]]
	p.File = c.Source
	p.Outdated = c.SHA256 != p.Certificate.SHA256 && r.list.At.Sub(r.infos[known[0]].ModTime()) > reloadDelay
}

// kubeletServingCert returns the serving certificate file of a kubelet that has none configured.
func (r *reader) kubeletServingCert() string {
	for _, name := range []string{"/kubelet-server-current.pem", "/kubelet.crt"} {
		if r.exists(kubeletPKI + name) {
			return kubeletPKI + name
		}
	}
	return ""
}
