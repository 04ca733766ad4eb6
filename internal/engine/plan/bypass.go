package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// bypass returns how a host's kubelet can start without the load balancer, or the zero value if it does not use one.
// It prefers the host's own API server.
func (in *inputs) bypass(host string) action.Bypass {
	h, _ := in.facts.Host(host)
	balancer, configs := in.facts.Config.Kubernetes.LoadBalancer, h.Node.Kubernetes.Value.Configs
	i := slices.IndexFunc(configs, func(c cluster.KubeConfig) bool {
		return filepath.Base(c.Path) == "kubelet.conf" && c.Server.Value == balancer
	})
	if balancer == "" || i < 0 {
		return action.Bypass{}
	}
	own, _ := in.facts.Config.Node(host)
	for _, n := range append([]cluster.Node{own}, in.facts.Config.APIServers()...) {
		if n.API != "" && n.API != balancer {
			return action.Bypass{Kubeconfig: configs[i].Path, Server: n.API}
		}
	}
	return action.Bypass{}
}

func bypassSubject(host string) string { return host + "-bypass" }

// restartKubelet adds the restart of a kubelet after the API is back, which also ends its bypass.
func (b *builder) restartKubelet(host string, needs []StepID) StepID {
	bypassed := b.hasKubeletRestart(bypassSubject(host))
	if bypassed { // a resume can repeat the bypass after the steps in between are done
		needs = append(slices.Clone(needs), stepID(action.KindRestartKubelet, bypassSubject(host)))
	}
	return b.addOptional(host, host, action.RestartKubelet{EndsBypass: bypassed}, needs...)
}

// endBypasses restarts the kubelets that the undone plan p may have left without the load balancer. That comes
// last on each host, because they then start pods slowly.
func (b undoer) endBypasses(p Plan, effects map[StepID]Effect) {
	for _, s := range p.Steps {
		a, _ := s.Action.(action.RestartKubelet)
		if a.Bypass.IsZero() || effects[s.ID] == EffectNone || !b.reached(s.Host) || b.hasKubeletRestart(s.Host) {
			continue
		}
		var needs []StepID
		for _, earlier := range b.plan.Steps {
			if earlier.Host == s.Host {
				needs = append(needs, earlier.ID)
			}
		}
		b.addOptional(s.Host, s.Host, action.RestartKubelet{EndsBypass: true}, needs...)
	}
}
