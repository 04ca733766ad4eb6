package action

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

// readiness is what a kubelet says of a pod's containers, and of the pod.
func readiness(containers, pod string) string {
	return `"phase":"Running","conditions":[{"type":"ContainersReady","status":"` + containers + `"},{"type":"Ready","status":"` + pod + `"}]`
}

// heldUpPods: a kubelet is started anew for them, and for no others. The machine has no API
// server, so that it asks as its kubelet does.
func (r realAPI) heldUpPods() {
	systemd.Service(r.T, r.name, `ExecStart=/bin/sh -c "sleep 300; :" kubelet --kubeconfig=`+r.server.Kubeconfig)
	nodetest.KubeletHealth(r.T, func() int { return http.StatusOK })
	r.own().Kubelet, r.own().API, r.own().Kubeconfig = r.name, "", r.server.Kubeconfig+".absent"
	first := r.do(RestartKubelet{}).(Running)
	r.soon("the kubelet runs", func() bool { return kubeconfigFlag(first.PID, "") != "" })
	r.pod("ready", r.name, "", readiness("True", "True"))
	r.pod("starts", r.name, "", readiness("False", "False"))
	r.pod("gated", r.name, `"readinessGates":[{"conditionType":"example.com/lb"}],`, readiness("True", "False"))
	r.pod("elsewhere", "another", "", readiness("True", "False"))
	r.same("with none held up", r.do(RestartKubelet{HeldUp: true}), note{"no pod is held up, so that the kubelet runs on"})

	held := r.pod("held", r.name, "", readiness("True", "False"))
	r.waitsFor(RestartKubelet{HeldUp: true}, "ask for the pods of "+r.name+": their containers are ready, and they are not: "+r.name+"/held")
	ctx := wait.Context(r)
	looks := 0
	got, err := r.env.restartIfPodsStuck(ctx, -time.Second, func(done, total int64, _ string) {
		r.same("pods that are not held up, and all", []int64{done, total}, []int64{3, 4})
		if looks++; looks == 2 { // the new kubelet has seen it
			r.send(http.MethodPatch, held.Path()+"/status", `{"status":{%s}}`, readiness("True", "True"))
		}
	})
	freed, _ := got.(Freed)
	if err != nil || freed.PID == 0 || freed.PID == first.PID || strings.Join(freed.Pods, " ") != r.name+"/held" {
		r.Fatalf("got %+v, %v; want another kubelet than %d for one pod", got, err, first.PID)
	}

	r.own().API, r.own().Kubeconfig = "https://"+r.closedPort(), r.server.Kubeconfig
	if _, err := r.env.restartIfPodsStuck(ctx, -time.Second, unwatched); err == nil || !strings.HasPrefix(err.Error(), "ask for the pods") {
		r.Errorf("without an API server: got %v, want the kubelet left alone", err)
	}
}

// TestToldConfig: a kubelet's kubeconfig is read from its own command line.
func TestToldConfig(t *testing.T) {
	for want, args := range map[string][]string{
		"/etc/rancher/k": {"--v=2", "--kubeconfig=/etc/rancher/k"},
		"/var/lib/k":     {"--kubeconfig", "/var/lib/k", "--v=2"},
		"/otherwise":     {"--v=2", "--kubeconfig"},
	} {
		// The shell waits for a line, and keeps its words meanwhile.
		cmd := exec.Command("sh", append([]string{"-c", "echo; read x; :", "sh"}, args...)...)
		in, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err == nil {
			_, err = out.Read(make([]byte, 1))
		}
		if err != nil {
			t.Fatal(err)
		}
		got := kubeconfigFlag(cmd.Process.Pid, "/otherwise")
		_ = in.Close()
		_ = cmd.Wait()
		if got != want {
			t.Errorf("%v: got %s, want %s", args, got, want)
		}
	}
}
