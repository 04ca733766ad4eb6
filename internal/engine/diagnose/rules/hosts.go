package rules

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for hosts that do not respond.
const (
	HostUnreachable Code = "host-unreachable"
	HostGivenUp     Code = "host-given-up"
)

// hostRules detects hosts that do not respond.
func hostRules() []rule {
	return []rule{
		{
			code: HostUnreachable, severity: Warning, needs: []Need{NeedHost},
			find: findUnreachableHosts, params: []string{"why"},
			title: text{"Host unreachable", "主机无法访问"},
			finding: text{
				"Host {subject} does not respond ({why}). Its data may be intact: unreachable does not mean lost.",
				"主机 {subject} 无应答（{why}）。无法访问不等于数据丢失，其上的数据可能完好。",
			},
			repair: text{
				"Restore access to the host (power, network, SSH), then run `salvor diagnose` again. Until then, assume nothing about its disks.",
				"先恢复主机或到它的通路（电源、网络、SSH），再运行 `salvor diagnose`。在此之前，不要对它的磁盘下任何结论。",
			},
			wrong: text{
				"Restoring a snapshot because hosts do not respond. When they come back with their data, there are two clusters, and the newer writes are on the one that was given up.",
				"主机没有应答就恢复快照。等它们带着数据回来，就成了两个集群，而较新的写入恰恰在被放弃的那个上。",
			},
		},
		{
			code: HostGivenUp, severity: Critical, needs: []Need{NeedHost},
			find: findGivenUp, params: []string{"why"},
			title: text{"Host marked as gone", "主机已标记为永久丢失"},
			finding: text{
				"Host {subject} does not respond ({why}) and is marked as gone (`--gone`, or `gone` in salvor.yaml). Its data is treated as lost because of that setting, not because Salvor observed a loss.",
				"主机 {subject} 无应答（{why}），且已标记为永久丢失（`--gone` 或 salvor.yaml 中的 `gone`）。其上的数据按丢失处理：依据是这一声明，而不是 Salvor 的观察。",
			},
			repair: text{
				"Recover without it. When a new host takes its place, remove `gone` from salvor.yaml and run `salvor recover` to add its member back.",
				"不带它恢复。新主机就位后，从 salvor.yaml 中去掉 `gone`，再运行 `salvor recover`：其成员会重新加入。",
			},
			wrong: text{
				"Marking a host as gone when it is only powered off or disconnected: it may hold writes that no other disk has. Its old member can neither join nor harm the new cluster, but those writes are left behind.",
				"把只是关机或断网的主机标为 gone：它可能保存着其他磁盘都没有的写入。旧成员无法加入新集群，也不会损害它，但只有它才有的数据就丢下了。",
			},
		},
	}
}

func findUnreachableHosts(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		if !h.Reached.OK && !v.Facts.IsGone(h.Name) {
			out = append(out, occurrenceOf(h.Name, []any{h.Reached.Explain()}, h.Reached.Explain()))
		}
	}
	return out
}

// findGivenUp reports the hosts that the operator has marked as gone, unless there is evidence that
// they are still up.
func findGivenUp(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		if v.Facts.IsGone(h.Name) {
			out = append(out, occurrenceOf(h.Name, []any{h.Reached.Explain()}, i18n.Textf("marked as gone by the operator; %s", h.Reached.Explain())))
		}
	}
	return out
}
