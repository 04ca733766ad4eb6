package logscan

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/substring"
)

// serverPatterns returns the messages with which a server or an agent reports that it cannot join.
func serverPatterns() []pattern {
	etcd := on("etcd")
	return []pattern{
		{cluster.CauseDuplicateName, []string{"duplicate node name found"}, nil, etcd},
		{cluster.CauseNotAMember, []string{"not a member of the etcd cluster. Found"}, nil, etcd},
		{cluster.CauseNewerFiles, []string{"newer than datastore and could cause"}, nil, etcd},
		{cluster.CauseWrongToken, []string{"encrypted with different token"}, nil, etcd},
		{cluster.CauseWrongToken, []string{"token CA hash does not match"}, nil, etcd},
		{cluster.CauseWrongToken, []string{"level=fatal", "not authorized"}, nil, etcd},
		{cluster.CauseWrongToken, []string{"level=fatal", "401 Unauthorized"}, nil, etcd},
		{cluster.CauseNodePassword, []string{"Node password rejected"}, nil, on("kubelet")},
	}
}

// ScanCombined is Scan for a process that contains several components, and logs startLine when it
// starts. It returns a copy of f for each component. If f has no Member, that is only the kubelet.
func ScanCombined(f cluster.LogFacts, b []byte, startLine string) (out []cluster.LogFacts) {
	text := strings.ToValidUTF8(string(b), "?")
	byComponent := map[string][]string{}
	for _, line := range lastServerRun(strings.Split(text, "\n"), startLine, time.Now()) {
		component := "kubelet"
		if f.Member != "" {
			component = componentOf(line)
		}
		byComponent[component] = append(byComponent[component], line)
	}
	table := patternsIn(substring.NewIndex(text))
	out = append(out, cluster.LogFacts{Component: "kubelet", Source: f.Source})
	if f.Member != "" {
		out = append(out, cluster.LogFacts{Component: "etcd", Member: f.Member, Source: f.Source}, cluster.LogFacts{Component: "kube-apiserver", Source: f.Source})
	}
	for i := range out {
		scanLines(&out[i], byComponent[out[i].Component], table)
	}
	return out
}

// lastServerRun returns the lines of the last run. If that has only just begun, they follow the
// error that ended the run before, which may not have recurred yet.
func lastServerRun(lines []string, startLine string, now time.Time) []string {
	previous, last := 0, 0
	for i, line := range lines {
		if strings.Contains(line, startLine) {
			previous, last = last, i
		}
	}
	if now.Sub(timeOf(lines[last])) > 2*crashWithin {
		return lines[last:]
	}
	fatal := slices.DeleteFunc(slices.Clone(lines[previous:last]), func(line string) bool { return !endsServer(line) })
	return append(fatal, lines[last:]...)
}

func endsServer(line string) bool {
	return isFatal(line) || containsAny(line, ": panic: ", "Shutdown request received")
}

// klogHeader matches the start of a Kubernetes component's message.
var klogHeader = regexp.MustCompile(`(?:^|: )[IWEF]\d{4} \d\d:`)

// componentOf attributes a server's log line by its format. The server's own messages count as
// etcd's only if they explain why the member is down. Those of Kubernetes do not name their component.
func componentOf(line string) string {
	switch {
	case strings.Contains(line, `{"level":`):
		if strings.Contains(line, `etcd-client"`) {
			return "kube-apiserver"
		}
	case containsAny(line, "kubelet", "Kubelet", "Node password"):
		return "kubelet"
	case strings.Contains(line, "apiserver exited") || klogHeader.MatchString(line[:min(len(line), 160)]):
		return "kube-apiserver"
	case strings.Contains(line, " level=") && !endsServer(line) && len(causesOf(serverPatterns(), "etcd", line)) == 0:
		return "kubelet"
	}
	return "etcd"
}
