package certs

import (
	"context"
	"net"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/config"
)

// settle is how long a program may take to notice that a file has changed: those of
// Kubernetes look once a minute.
const settle = 90 * time.Second

// door is where a program serves, with the file of what it ought to show there.
type door struct{ program, url, file string }

// doors are a program's TLS ports.
func doors(p config.Program) []door {
	var out []door
	if p.Name == programEtcd {
		for _, l := range []struct{ urls, file string }{{"listen-client-urls", "cert-file"}, {"listen-peer-urls", "peer-cert-file"}} {
			for raw := range strings.SplitSeq(p.Flags[l.urls], ",") {
				if u, err := url.Parse(strings.TrimSpace(raw)); err == nil && u.Scheme == "https" && u.Port() != "" {
					out = append(out, door{p.Name, at(u.Hostname(), u.Port()), p.Flags[l.file]})
				}
			}
		}
		return out
	}
	port, usual := p.Flags["secure-port"], map[string]string{programAPIServer: "6443", programControllers: "10257", programScheduler: "10259", programKubelet: "10250"}
	if p.Name == programKubelet {
		port = p.Flags["port"]
	}
	if port == "" {
		port = usual[p.Name]
	}
	if port == "" || port == "0" {
		return nil
	}
	host := p.Flags["bind-address"]
	if p.Name == programKubelet {
		host = p.Flags["address"]
	}
	return []door{{p.Name, at(host, port), p.Flags["tls-cert-file"]}}
}

// at is the URL of a port of this machine.
func at(host, port string) string {
	switch host {
	case "", "0.0.0.0", "::":
		host = "127.0.0.1"
	}
	return "https://" + net.JoinHostPort(host, port)
}

// ports asks what is really served. A port that does not answer is left out: whether
// its program runs is told elsewhere.
func (r *reader) ports(ctx context.Context, programs []config.Program) {
	var all []door
	seen := map[string]bool{}
	for _, p := range programs {
		for _, d := range doors(p) {
			if d.file == "" && d.program == programKubelet {
				d.file = r.kubeletServes()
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
			r.compare(p, all[i].file)
			r.list.Ports = append(r.list.Ports, *p)
		}
	}
}

// compare holds what is shown against what lies in the file.
func (r *reader) compare(p *Port, file string) {
	if file == "" {
		return
	}
	known := r.find(file)
	if len(known) == 0 {
		return
	}
	c := r.list.Certificates[known[0]]
	p.File = c.Source
	p.Former = c.SHA256 != p.Certificate.SHA256 && r.list.At.Sub(r.infos[known[0]].ModTime()) > settle
}

// kubeletServes is the file of a kubelet that is told none.
func (r *reader) kubeletServes() string {
	for _, name := range []string{"/kubelet-server-current.pem", "/kubelet.crt"} {
		if r.there(kubeletPKI + name) {
			return kubeletPKI + name
		}
	}
	return ""
}
