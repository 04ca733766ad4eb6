package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/workflow/history"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/integration"
)

// tryKubectl runs the real kubectl. An edit replaces the object with the input.
func (s apiFixture) tryKubectl(input string, args ...string) error {
	s.Helper()
	check(s.TB, os.WriteFile(s.at("edited"), []byte(input), 0o600))
	cmd := exec.CommandContext(s.Context(), integration.Program(s.TB, "kubectl"), append(args, "--kubeconfig", s.server.Kubeconfig, "--cache-dir", s.at("cache"))...)
	cmd.Stdin, cmd.Env = strings.NewReader(input), append(os.Environ(), "KUBE_EDITOR=cp "+s.at("edited"))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("kubectl %s: %w: %s", args, err, out)
	}
	return nil
}

func (s apiFixture) kubectl(line string) {
	s.Helper()
	check(s.TB, s.tryKubectl("", strings.Fields(line)...))
}

func (s apiFixture) apply(manifest string, flags ...string) {
	s.Helper()
	check(s.TB, s.tryKubectl(manifest, append([]string{"apply", "--validate=false", "-f", "-"}, flags...)...))
}

// decodeOutput runs a command line with -o json.
func (r etcdFixture) decodeOutput(code int, line string, into any) {
	r.Helper()
	out := r.salvor(code, strings.Fields(line+" -o json")...)
	if err := json.NewDecoder(strings.NewReader(out)).Decode(into); err != nil {
		r.Fatalf("salvor %s: %v\n%s", line, err, out)
	}
}

func (r etcdFixture) listChanges(flags string) (l command.ChangeList) {
	r.Helper()
	r.decodeOutput(exit.OK, "cluster changes "+flags, &l)
	return l
}

// newestChange returns the ID of the last change to an object.
func (r etcdFixture) newestChange(object string) string {
	r.Helper()
	l := r.listChanges(object)
	if len(l.Changes) == 0 {
		r.Fatalf("no change to %s is listed: %+v", object, l)
	}
	return l.Changes[0].ID
}

// shipLog starts an agent, and waits until its log continues from a backup. It returns a fixture that has
// only the vault, as if all hosts were lost.
func (s apiFixture) shipLog() etcdFixture {
	s.Helper()
	text, err := os.ReadFile(s.at("salvor.yaml"))
	check(s.TB, err)
	text = bytes.Replace(text, []byte("vault: {"), []byte("vault: {log: {every: 1s}, "), 1)
	text = bytes.Replace(text, []byte("backup: {"), []byte("backup: {schedule: '0 0 1 1 *', unproven: true, listen: '127.0.0.1:0', stateDir: "+s.at("agent")+", "), 1)
	lost := etcdFixture{TB: s.TB, dir: s.TempDir()}
	without := strings.NewReplacer(s.server.Data, s.at("lost"), s.server.Etcd, "http://127.0.0.1:1", s.server.URL, "https://127.0.0.1:1", s.at("encryption.yaml"), s.at("lost"))
	check(s.TB, errors.Join(os.WriteFile(s.at("salvor.yaml"), text, 0o600), os.WriteFile(lost.at("salvor.yaml"), []byte(without.Replace(string(text))), 0o600)))
	s.salvor(exit.OK, "vault", "init")
	self, err := os.Executable()
	check(s.TB, err)
	agent, log := exec.Command(self, "agent", "--config", s.at("salvor.yaml")), new(child.Output)
	agent.Env, agent.Stderr = append(agent.Environ(), faultsEnv+"={}"), log
	check(s.TB, child.Start(s.TB, agent))
	s.Cleanup(func() { _ = agent.Process.Kill(); _ = agent.Wait() })
	s.eventually(func() error {
		if l := s.listChanges("-n none"); !slices.ContainsFunc(l.Sources, func(one history.Source) bool { return one.Kind == history.ShippedLog }) {
			return fmt.Errorf("no log was shipped: %+v\n%s", l, log)
		}
		return nil
	})
	return lost
}

// runPods starts the controllers of workloads and some more, and marks pods as ready in a kubelet's stead. Those with
// an image that is called "broken" never are.
func (s apiFixture) runPods(moreControllers string) {
	s.server.Controllers(s.TB, "deployment,replicaset,statefulset,serviceaccount,garbagecollector"+moreControllers)
	s.send(http.MethodPost, "/api/v1/nodes", fields{"metadata": fields{"name": "node"}})
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	s.Cleanup(func() { stop(); running.Wait() })
	ready := fields{"status": fields{"phase": "Running", "conditions": []fields{{"type": "Ready", "status": "True"}}}}
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(300 * time.Millisecond) {
			pods, _ := s.api.List(ctx, "/api/v1/pods?fieldSelector=status.phase%3DPending") // the next round tries again
			for _, p := range pods {
				if !strings.Contains(fmt.Sprint(edit.Get(p, "spec", "containers")), "broken") {
					path := "/api/v1/namespaces/" + edit.Text(p, "metadata", "namespace") + "/pods/" + edit.Text(p, "metadata", "name")
					_, _ = s.api.Do(ctx, http.MethodPatch, path+"/status", ready, nil)
				}
			}
		}
	})
}
