package logscan

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// Expire clears the errors in f that came from another command than the one that would start etcd now.
// It is for a command that is in no file whose time would show the change.
func Expire(f *cluster.LogFacts, log []byte, command []string) {
	if len(command) == 0 || !cmdline.IsEtcd(command[0]) { // a script can pass any flags
		return
	}
	ran, known := lastCommand(log)
	changed := known && !slices.Equal(withoutBootstrap(ran), withoutBootstrap(command))
	if changed {
		f.LastError = cluster.LogError{}
	}
	for i, sign := range f.Signs.Value {
		outdated := changed && sign.Cause.InSetup()
		if word := rejectedWord(sign); word != "" { // etcd exits on it before it logs its command
			outdated = !strings.Contains(strings.Join(command[1:], " "), word)
		}
		f.Signs.Value[i].Cleared = sign.Cleared || outdated
	}
}

// rejectedWord returns the part of the command line that etcd could not parse, or "".
func rejectedWord(sign cluster.LogMatch) string {
	if sign.Cause != cluster.CauseBadFlag {
		return ""
	}
	if flag := RejectedFlag(sign.Sample); flag != "" {
		return "-" + flag
	}
	_, quoted, _ := strings.Cut(sign.Sample, invalidValue+`"`)
	value, _, _ := strings.Cut(quoted, `"`)
	return value
}

// lastCommand returns the command line that etcd has last logged.
func lastCommand(log []byte) (args []string, found bool) {
	for line := range bytes.Lines(log) {
		var start struct{ Args []string }
		if bytes.Contains(line, []byte(commandLine)) && json.Unmarshal(line, &start) == nil {
			args, found = start.Args, true
		}
	}
	return args, found
}

// withoutBootstrap removes the flags that Salvor replaces when a member joins.
func withoutBootstrap(command []string) []string {
	rest, _ := cmdline.RemoveFlags(slices.Clone(command), func(flag string) bool { return strings.HasPrefix(flag, "initial-cluster") })
	return rest
}
