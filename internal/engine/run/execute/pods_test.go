package execute

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

// readiness returns a pod status with the given ContainersReady and Ready conditions.
func readiness(containers, pod string) string {
	return `"phase":"Running","conditions":[{"type":"ContainersReady","status":"` + containers + `"},{"type":"Ready","status":"` + pod + `"}]`
}

// testStuckPods checks that the kubelet is restarted for stuck pods, and for no others. The host
// has no API server, so it uses the kubelet's kubeconfig.
func (r realAPI) testStuckPods() {
	systemd.Service(r.T, r.name, `ExecStart=/bin/sh -c "sleep 300; :" kubelet --kubeconfig=`+r.server.Kubeconfig)
	nodetest.KubeletHealth(r.T, func() int { return http.StatusOK })
	r.localNode().Kubelet, r.localNode().API, r.localNode().Kubeconfig = r.name, "", r.server.Kubeconfig+".absent"
	first := r.do(action.RestartKubelet{}).(Running)
	r.eventually("the kubelet runs", func() bool { return kubeconfigFlag(first.PID, "") != "" })
	r.pod("ready", r.name, "", readiness("True", "True"))
	r.pod("starts", r.name, "", readiness("False", "False"))
	r.pod("gated", r.name, `"readinessGates":[{"conditionType":"example.com/lb"}],`, readiness("True", "False"))
	r.pod("elsewhere", "another", "", readiness("True", "False"))
	r.same("without stuck pods", r.do(action.RestartKubelet{OnlyIfPodsStuck: true}), note{"no pod is stuck, so the kubelet was not restarted"})

	held := r.pod("held", r.name, "", readiness("True", "False"))
	r.waitsFor(action.RestartKubelet{OnlyIfPodsStuck: true}, "list the pods on "+r.name+": pods are not ready although their containers are: "+r.name+"/held")
	ctx := wait.Context(r)
	looks := 0
	got, err := r.env.restartIfPodsStuck(ctx, -time.Second, func(p transport.Progress) {
		r.same("pods that are not stuck, and all pods", []int64{p.Done, p.Total}, []int64{3, 4})
		if looks++; looks == 2 { // the new kubelet has seen it
			r.send(http.MethodPatch, held.Path()+"/status", `{"status":{%s}}`, readiness("True", "True"))
		}
	})
	freed, _ := got.(KubeletRestarted)
	if err != nil || freed.PID == 0 || freed.PID == first.PID || strings.Join(freed.Pods, " ") != r.name+"/held" {
		r.Fatalf("got %+v, %v; want a kubelet other than PID %d for one pod", got, err, first.PID)
	}

	r.localNode().API, r.localNode().Kubeconfig = "https://"+r.closedPort(), r.server.Kubeconfig
	if _, err := r.env.restartIfPodsStuck(ctx, -time.Second, ignoreProgress); err == nil || !strings.HasPrefix(err.Error(), "list the pods") {
		r.Errorf("without an API server: got %v, want the kubelet left alone", err)
	}
}

// A kubelet's kubeconfig is read from its command line.
func TestKubeconfigFlag(t *testing.T) {
	for want, args := range map[string][]string{
		"/etc/rancher/k": {"--v=2", "--kubeconfig=/etc/rancher/k"},
		"/var/lib/k":     {"--kubeconfig", "/var/lib/k", "--v=2"},
		"/otherwise":     {"--v=2", "--kubeconfig"},
	} {
		// The shell blocks on its input, so that its command line stays readable.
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
