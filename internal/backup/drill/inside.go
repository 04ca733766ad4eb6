package drill

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd/datadir/boot"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

type controlPlane struct {
	Spec
	Record
	// programs are the open binaries of the commands.
	programs   []*os.File
	etcdURL    string
	api        *client.Client
	components sync.WaitGroup
	peakMemory atomic.Int64
	// loaded counts the objects in ObjectsFile by resource.
	loaded map[string]int
	// abort aborts the drill, for example when a component exits.
	abort context.CancelCauseFunc
}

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
	commands := p.commands("")
	for i, c := range commands {
		p.programs = append(p.programs, os.NewFile(uintptr(3+i), c.Program))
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
		for i := 1; i < len(commands); i++ {
			p.start(ctx, p.programs[i], commands[i])
		}
		try("token", time.Minute, p.checkToken)
		try("pod", 3*time.Minute, p.checkScheduling)
		try(ObjectsPhase, 20*time.Minute, p.countObjects)
	}
	if ctx.Err() != nil && !p.Failed() {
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
	p.etcdURL, err = boot.ServeCopy(ctx, p.Member())
	return err
}

// run runs a command under a process name that cannot be mistaken for production's.
func (p *controlPlane) run(ctx context.Context, program *os.File, c distro.DrillCommand, out io.Writer) (*os.ProcessState, error) {
	cmd := exec.CommandContext(ctx, "/proc/self/fd/3", c.Args...)
	cmd.Args[0], cmd.ExtraFiles, cmd.Stdout, cmd.Stderr = "drill-"+shortName(c), []*os.File{program}, out, out
	cmd.Env = append(c.Env, "GODEBUG=netdns=go") // the system resolver may use a Unix socket that leaves the namespace
	var err error
	if c.Confine {
		err = confined(p.Dir, cmd.Run)
	} else {
		err = cmd.Run()
	}
	return cmd.ProcessState, err
}

func shortName(c distro.DrillCommand) string { return strings.TrimPrefix(c.Program, "kube-") }

// start runs a component in the background, and aborts the drill when it exits.
func (p *controlPlane) start(ctx context.Context, program *os.File, c distro.DrillCommand) {
	p.components.Go(func() {
		log, err := os.Create(p.path(shortName(c) + ".log"))
		if err != nil {
			p.abort(err)
			return
		}
		defer log.Close()
		state, err := p.run(ctx, program, c, log)
		if state == nil { // it did not start
			p.abort(i18n.Errorf("start %s: %w", c.Program, err))
			return
		}
		p.peakMemory.Add(state.SysUsage().(*syscall.Rusage).Maxrss << 10)
		p.abort(i18n.Errorf("the %s exited: %w: %s", shortName(c), err, string(redact.Secrets([]byte(node.FatalLogLine(log.Name(), 0))))))
	})
}

// startAPI starts an API server that runs until ctx is done, and waits for it until limit is done.
func (p *controlPlane) startAPI(ctx, limit context.Context) error {
	if err := p.createCredentials(); err != nil {
		return err
	}
	c := p.commands(p.etcdURL, "--endpoint-reconciler-type=none", "--watch-cache=false",
		"--disable-admission-plugins="+disabledPlugins(p.apiServerMinor(limit)))[0]
	p.start(ctx, p.programs[0], c)
	if err := retryUntilDone(limit, func() (err error) { p.api, err = client.Open(c.Kubeconfig, ""); return err }); err != nil {
		return err
	}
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
func (p *controlPlane) apiServerMinor(ctx context.Context) int {
	c := p.commands("")[0]
	c.Args = []string{"--version"}
	var out strings.Builder
	_, _ = p.run(ctx, p.programs[0], c, &out) // a binary that cannot run is reported when it is started
	return kube.Minor(regexp.MustCompile(`v1\.\d+`).FindString(out.String()))
}

// createCredentials generates credentials that are valid only for the drill.
func (p *controlPlane) createCredentials() error {
	now, token := time.Now(), rand.Text()
	ca, err := pki.NewAuthority("drill", now)
	if err != nil {
		return err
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
	return err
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
