package startup

import "strings"

// JoinEnvFile returns an environment file with ETCD_INITIAL_CLUSTER replaced and the cluster state set
// to "existing". All other lines are unchanged. A file without ETCD_INITIAL_CLUSTER is returned as it
// is, because the setting is then a flag in the unit.
func JoinEnvFile(text, initialCluster string) string {
	var b strings.Builder
	hasCluster, hasState := false, false
	write := func(name, old, value string) {
		if q := strings.TrimSpace(old); len(q) > 1 && (q[0] == '"' || q[0] == '\'') && q[len(q)-1] == q[0] {
			value = q[:1] + value + q[:1]
		}
		b.WriteString(name + "=" + value + "\n")
	}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), "=")
		switch strings.TrimSpace(name) {
		case "ETCD_INITIAL_CLUSTER":
			hasCluster = true
			write(name, value, initialCluster)
		case "ETCD_INITIAL_CLUSTER_STATE":
			hasState = true
			write(name, value, "existing")
		default:
			b.WriteString(line)
		}
	}
	if !hasCluster {
		return text
	}
	if !hasState {
		if !strings.HasSuffix(b.String(), "\n") {
			b.WriteString("\n")
		}
		b.WriteString("ETCD_INITIAL_CLUSTER_STATE=existing\n")
	}
	return b.String()
}
