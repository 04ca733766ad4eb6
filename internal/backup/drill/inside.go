package drill

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

type controlPlane struct {
	Spec
	Record
	etcdURL    string
	api        *client.Client
	components sync.WaitGroup
	peakMemory atomic.Int64
	// loaded counts the objects in ObjectsFile by resource.
	loaded map[string]int
	// abort aborts the drill, for example when a component exits.
	abort context.CancelCauseFunc
}

// The binaries are passed as open file descriptors, in the order that Binaries returns them.
const (
	apiServer = 3 + iota
	scheduler
)

// Inside is the main function of the process that Run starts. It reads a Spec from in and writes a
// Record to out. It aborts when in is closed.
func Inside(ctx context.Context, in io.Reader, out io.Writer) error {
	if err := loopbackOnly(); err != nil {
		return err
	}
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0o600) // the OOM killer picks the drill before production
	p := &controlPlane{}
	if err := json.NewDecoder(in).Decode(&p.Spec); err != nil {
		return err
	}
	ctx, p.abort = context.WithCancelCause(ctx)
	go func() {
		_, err := io.Copy(io.Discard, in)
		p.abort(err)
	}()
	try := func(name string, limit time.Duration, do func(context.Context) error) bool {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return ctx.Err() == nil && p.Try(name, func() error { return do(ctx) })
	}
	started := try("etcd", 10*time.Minute, p.startEtcd) && try("api", 5*time.Minute, func(limit context.Context) error { return p.startAPI(ctx, limit) })
	if started && p.FromObjects {
		try(ObjectsPhase, 20*time.Minute, p.checkLoaded)
	} else if started {
		p.start(ctx, scheduler, "scheduler", "--kubeconfig="+p.path("kubeconfig"), "--leader-elect=false", "--secure-port=0")
		try("token", time.Minute, p.checkToken)
		try("pod", 3*time.Minute, p.checkScheduling)
		try(ObjectsPhase, 20*time.Minute, p.countObjects)
	}
	if ctx.Err() != nil && p.Succeeded() {
		return context.Cause(ctx)
	}
	p.abort(nil)
	p.components.Wait()
	p.Memory = p.peakMemory.Load() + procBytes("/proc/self/status", "VmHWM")
	return json.NewEncoder(out).Encode(p.Record)
}

func (p *controlPlane) path(name string) string { return filepath.Join(p.Dir, name) }

func (p *controlPlane) startEtcd(ctx context.Context) (err error) {
	if p.FromObjects {
		return p.loadObjects(ctx)
	}
	p.etcdURL, err = datadir.ServeCopy(ctx, p.Member())
	return err
}

// start runs a component under a process name that cannot be mistaken for production's.
func (p *controlPlane) start(ctx context.Context, file uintptr, name string, flags ...string) {
	p.components.Go(func() {
		log, err := os.Create(p.path(name + ".log"))
		if err != nil {
			p.abort(err)
			return
		}
		defer log.Close()
		cmd := exec.CommandContext(ctx, "/proc/self/fd/3", flags...)
		cmd.Args[0], cmd.ExtraFiles, cmd.Stderr = "drill-"+name, []*os.File{os.NewFile(file, name)}, log
		cmd.Env = []string{"GODEBUG=netdns=go"} // the system resolver may use a Unix socket that leaves the namespace
		err = cmd.Run()
		if cmd.ProcessState != nil {
			p.peakMemory.Add(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss << 10)
		}
		p.abort(i18n.Errorf("the %s exited: %w: %s", name, err, string(redact.Secrets([]byte(node.FatalLogLine(log.Name(), 0))))))
	})
}

// startAPI starts an API server that runs until ctx is done, and waits for it until limit is done.
func (p *controlPlane) startAPI(ctx, limit context.Context) (err error) {
	if p.api, err = p.createCredentials(); err != nil {
		return err
	}
	advertised := "192.0.2.1" // an unroutable address, which must be of the same IP family as the services
	if first, _, _ := strings.Cut(cmdline.Flags(p.Flags)["service-cluster-ip-range"], ","); strings.Contains(first, ":") {
		advertised = "2001:db8::1"
	}
	p.start(ctx, apiServer, "apiserver", append(p.Flags, "--etcd-servers="+p.etcdURL, "--bind-address=127.0.0.1", "--advertise-address="+advertised,
		"--tls-cert-file="+p.path("tls.crt"), "--tls-private-key-file="+p.path("tls.key"), "--token-auth-file="+p.path("tokens"),
		"--authorization-mode=RBAC", "--endpoint-reconciler-type=none", "--watch-cache=false",
		"--disable-admission-plugins="+disabledPlugins(apiServerMinor(limit)))...)
	return retryUntilDone(limit, func() error {
		version, _, err := p.api.Object(limit, "/version")
		p.Version = edit.Text(version, "gitVersion")
		if _, _, unread := p.api.Object(limit, "/api/v1/secrets?limit=10"); client.HasStatus(unread, http.StatusInternalServerError) {
			p.abort(unread) // it would never become ready
		}
		return cmp.Or(err, p.api.Ready(limit))
	})
}

// apiServerMinor returns the minor version of the API server's binary, or 0 if it does not print one.
func apiServerMinor(ctx context.Context) int {
	cmd := exec.CommandContext(ctx, fmt.Sprint("/proc/self/fd/", apiServer), "--version")
	cmd.Args[0] = "drill-apiserver"
	out, _ := cmd.Output() // a binary that cannot run is reported when it is started
	return kube.Minor(strings.TrimPrefix(string(out), "Kubernetes "))
}

// createCredentials generates credentials that are valid only for the drill, and returns a client.
func (p *controlPlane) createCredentials() (*client.Client, error) {
	now, token := time.Now(), rand.Text()
	ca, err := pki.NewAuthority("drill", now)
	if err != nil {
		return nil, err
	}
	pair, err := ca.Issue(pki.Request{Use: pki.Server, CommonName: "drill", Hosts: []string{"127.0.0.1"}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour)})
	for name, data := range map[string][]byte{"ca.crt": ca.Certificate(), "tls.crt": pair.Cert, "tls.key": pair.Key,
		"tokens": []byte(token + ",drill,drill,system:masters\n"),
		"kubeconfig": []byte(`apiVersion: v1
kind: Config
current-context: drill
contexts: [{name: drill, context: {cluster: drill, user: drill}}]
clusters: [{name: drill, cluster: {server: "https://127.0.0.1:6443", certificate-authority: ca.crt}}]
users: [{name: drill, user: {token: "` + token + `"}}]`)} {
		err = errors.Join(err, os.WriteFile(p.path(name), data, 0o600))
	}
	if err != nil {
		return nil, err
	}
	return client.Open(p.path("kubeconfig"), "")
}

func retryUntilDone(ctx context.Context, try func() error) error {
	var err error
	for range wait.Every(ctx, 100*time.Millisecond) {
		if err = try(); err == nil {
			return nil
		}
	}
	return i18n.Errorf("%w; last error: %w", context.Cause(ctx), err)
}
