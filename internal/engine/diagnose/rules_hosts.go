package diagnose

// The codes of hosts that do not answer.
const (
	HostUnreachable Code = "host-unreachable"
	HostGivenUp     Code = "host-given-up"
)

// hostRules are hosts that do not answer.
func hostRules() []rule {
	return []rule{
		{
			code: HostUnreachable, severity: Warning, needs: []Need{NeedHost},
			find: findUnreachable, gives: []string{"why"},
			title: text{"Host unreachable", "主机无法访问"},
			finding: text{
				"Host {subject} does not answer ({why}). Its data may be intact: unreachable does not mean lost.",
				"主机 {subject} 无应答（{why}）。无法访问不等于数据丢失，其上的数据可能完好。",
			},
			repair: text{
				"Bring the host or the way to it back (power, network, SSH), then run `salvor diagnose` again. Until then, assume nothing about its disks.",
				"先恢复主机或到它的通路（电源、网络、SSH），再运行 `salvor diagnose`。在此之前，不要对它的磁盘下任何结论。",
			},
			wrong: text{
				"Restoring a snapshot because hosts are silent. When they come back with their data there are two clusters, and the newer writes are on the one that was given up.",
				"主机没有应答就恢复快照。等它们带着数据回来，就成了两个集群，而较新的写入恰恰在被放弃的那个上。",
			},
		},
		{
			code: HostGivenUp, severity: Critical, needs: []Need{NeedHost},
			find: findGivenUp, gives: []string{"why"},
			title: text{"Host marked as gone", "主机已标记为永久丢失"},
			finding: text{
				"Host {subject} does not answer ({why}) and is marked as gone (`--gone`, or `gone` in salvor.yaml). What it held counts as lost: on your word, not on anything that Salvor has seen.",
				"主机 {subject} 无应答（{why}），且已标记为永久丢失（`--gone` 或 salvor.yaml 中的 `gone`）。其上的数据按丢失处理：依据是这一声明，而不是 Salvor 的观察。",
			},
			repair: text{
				"Recover without it. When a new machine takes its place, remove `gone` from salvor.yaml and run `salvor recover`: its member joins again.",
				"不带它恢复。新机器就位后，从 salvor.yaml 中去掉 `gone`，再运行 `salvor recover`：其成员会重新加入。",
			},
			wrong: text{
				"Marking a machine as gone that is only switched off or cut off: it may hold writes that no other disk has. Its old member can neither join nor harm the new cluster, but what only it held stays behind.",
				"把只是关机或断网的机器标为 gone：它可能保存着其他磁盘都没有的写入。旧成员无法加入新集群，也不会损害它，但只有它才有的数据就丢下了。",
			},
		},
	}
}

func findUnreachable(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		if !h.Reached.OK && !v.givenUp(h.Name) {
			out = append(out, sighting{h.Name, []any{h.Reached.Why}, []string{h.Reached.Why}})
		}
	}
	return out
}

// findGivenUp repeats what the operator has said, as long as nothing speaks
// against it.
func findGivenUp(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		if !h.Reached.OK && v.givenUp(h.Name) {
			out = append(out, sighting{h.Name, []any{h.Reached.Why}, []string{"given up by the operator; " + h.Reached.Why}})
		}
	}
	return out
}

func (v view) givenUp(name string) bool {
	own, _ := v.facts.Config.Host(name)
	h, _ := v.facts.Host(name)
	return own.Gone && len(h.Heard) == 0
}
