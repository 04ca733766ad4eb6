package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/sign"
	"github.com/salvor-project/salvor/lab/state"
)

// bench is a lab under test.
type bench struct {
	*testing.T
	ctx context.Context
}

// newBench boots a clean lab. The test is skipped if the run is for another layout.
func newBench(t *testing.T, layout string, args ...string) bench {
	t.Helper()
	labtest.Only(t, layout)
	b := bench{t, t.Context()}
	b.lab(append([]string{"up", "--layout", layout, "--kubernetes", labtest.Kubernetes()}, args...)...)
	return b
}

// lab runs a lab command and returns its stdout.
func (b bench) lab(args ...string) string {
	b.Helper()
	var out, said bytes.Buffer
	if err := run(b.ctx, args, &out, &said); err != nil {
		b.Fatalf("lab %s: %v\n%s%s", strings.Join(args, " "), err, out.String(), said.String())
	}
	return out.String()
}

// try runs a shell command on a machine through nsenter, so it works without SSH.
func (b bench) try(host, line string) (string, error) {
	b.Helper()
	lab, err := state.Load()
	if err != nil {
		b.Fatal(err)
	}
	m, err := lab.Find(host)
	if err != nil {
		b.Fatal(err)
	}
	out, err := machine.Exec(b.ctx, m, "bash", "-c", line)
	return strings.TrimSpace(out), err
}

// on is like try, but fails the test on error.
func (b bench) on(host, line string) string {
	b.Helper()
	out, err := b.try(host, line)
	if err != nil {
		b.Fatal(err)
	}
	return out
}

func (b bench) until(what string, check func() error) {
	b.Helper()
	labtest.Until(b.T, what, check)
}

// awaitOutput waits until a shell command on a machine prints want.
func (b bench) awaitOutput(host, line, want string) {
	b.Helper()
	b.until(host+": "+line, func() error {
		if out, _ := b.try(host, line); out != want {
			return fmt.Errorf("got %q, want %q", out, want)
		}
		return nil
	})
}

// stopped returns a shell command that prints "stopped" if a unit is not active.
func stopped(unit string) string { return "systemctl is-active --quiet " + unit + " || echo stopped" }

// kubectl runs kubectl through the load balancer until it succeeds.
func (b bench) kubectl(args ...string) string {
	b.Helper()
	var out bytes.Buffer
	b.until("kubectl "+strings.Join(args, " "), func() error {
		var said bytes.Buffer
		out.Reset()
		if err := run(b.ctx, append([]string{"kubectl", "--request-timeout=10s"}, args...), &out, &said); err != nil {
			return fmt.Errorf("%w: %s", err, said.String())
		}
		return nil
	})
	return out.String()
}

// ready waits until all nodes are Ready and the load balancer reports all API servers as up.
func (b bench) ready(nodes int) {
	b.Helper()
	b.until("nodes Ready", func() error {
		out := b.kubectl("get", "nodes", "--no-headers")
		if n := strings.Count(out, " Ready "); n != nodes {
			return fmt.Errorf("%d of %d:\n%s", n, nodes, out)
		}
		if out = b.lab("status"); strings.Count(out, "UP\n") != 3 {
			return errors.New(out)
		}
		return nil
	})
}

// workload creates a Deployment and checks that its pods are reachable through a Service.
func (b bench) workload() {
	b.Helper()
	b.kubectl("create", "deployment", "web", "--image="+build.WebImage(), "--replicas=3")
	b.kubectl("expose", "deployment", "web", "--port=80", "--target-port=8080")
	b.kubectl("rollout", "status", "deployment/web", "--timeout=6m")
	b.kubectl("rollout", "status", "-n", "kube-system", "deployment/coredns", "--timeout=6m")
	address := b.kubectl("get", "service", "web", "-o", "jsonpath={.spec.clusterIP}")
	for _, host := range []string{"cp-1", "worker-1"} {
		b.until("service from "+host, func() error {
			out, err := b.try(host, `exec 3<>/dev/tcp/`+address+`/80; printf 'GET / HTTP/1.0\r\n\r\n' >&3; timeout 5 tail -1 <&3`)
			if err == nil && !strings.HasPrefix(out, "web-") {
				err = fmt.Errorf("got response %q, want a pod name", out)
			}
			return err
		})
	}
}

// readFile reads a file on a machine.
func (b bench) readFile(host, path string) []byte {
	b.Helper()
	lab, err := state.Load()
	if err != nil {
		b.Fatal(err)
	}
	m, err := lab.Find(host)
	if err != nil {
		b.Fatal(err)
	}
	data, err := os.ReadFile(state.Site().Root(m) + path)
	if err != nil {
		b.Fatal(err)
	}
	return data
}

// receives reports whether a UDP datagram from one machine reaches another.
func (b bench) receives(to, from string) bool {
	b.Helper()
	lab, err := state.Load()
	if err != nil {
		b.Fatal(err)
	}
	m, err := lab.Find(to)
	if err != nil {
		b.Fatal(err)
	}
	heard := make(chan bool, 1)
	go func() {
		out, _ := b.try(to, "timeout 2 socat -u UDP-RECV:9999 - | head -c 5")
		heard <- out == "hello"
	}()
	_, _ = b.try(from, "for i in 1 2 3 4 5 6; do echo hello > /dev/udp/"+m.Addr+"/9999; sleep 0.25; done")
	return <-heard
}

// fileExpiry returns when the certificate in a machine's file expires.
func (b bench) fileExpiry(host, path string) time.Time {
	b.Helper()
	cert, err := sign.Parse(b.readFile(host, path))
	if err != nil {
		b.Fatal(err)
	}
	return cert.NotAfter
}

// servedExpiry returns when the certificate served at url expires.
func (b bench) servedExpiry(url string) time.Time {
	b.Helper()
	var end time.Time
	b.until("TLS of "+url, func() error {
		cert, err := pki.Served(b.ctx, url, "test")
		end = cert.NotAfter
		return err
	})
	return end
}

// listening reports whether address accepts TCP connections.
func listening(address string) bool {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}
