package remedy

import (
	"context"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// vitalFlag matches the unknown flags that may be misspellings of those that protect or locate the data.
// Without --authorization-mode, for example, an API server allows everything.
var vitalFlag = regexp.MustCompile(`aut[h-]|mode$|cert|key|tls|crypt|audit|admis|ca-?file|data|wal|^etcd|cluster`)

// dropRejected removes the flags, feature gates and admission plugins that a program does not know.
func (d *draft) dropRejected(ctx context.Context, p cluster.Program) {
	if !p.Fatal {
		return
	}
	for _, name := range logscan.RejectedValues(p.Errors[0]) {
		d.rewrite(p, i18n.Textf("remove %s, which %s rejects", name, p.Name), func(text string) string { return withoutValue(text, name) })
	}
	if first := logscan.RejectedFlag(p.Errors[0]); first != "" {
		d.translateExperimental(p, first)
		for _, flag := range d.unknownFlags(ctx, p, first) {
			if !vitalFlag.MatchString(flag) {
				d.dropFlag(p, flag)
			}
		}
	}
}

// unknownFlags returns first, and the other flags that a unit's program would reject after that one.
// Kubernetes' programs parse all flags before they print their help and exit.
func (d *draft) unknownFlags(ctx context.Context, p cluster.Program, first string) []string {
	all, command := []string{first}, d.host.Command(p)
	for len(command) > 0 && strings.HasPrefix(p.Name, "kube") {
		command, _ = cmdline.RemoveFlags(command, func(flag string) bool { return slices.Contains(all, flag) })
		out, _ := exec.CommandContext(ctx, d.host.Path(command[0]), append([]string{"--help"}, command[1:]...)...).CombinedOutput()
		next := logscan.RejectedFlag(string(out))
		if next == "" || slices.Contains(all, next) {
			break
		}
		all = append(all, next)
	}
	return all
}

func (d *draft) dropFlag(p cluster.Program, flag string) {
	d.rewrite(p, i18n.Textf("remove --%s from %s", flag, p.Name), func(text string) string { return withoutFlag(text, flag) })
}

// withoutFlag removes a flag and its value from a manifest, a unit or an environment file.
func withoutFlag(text, flag string) string {
	if _, err := staticpod.Read([]byte(text)); err == nil {
		if out, _, err := staticpod.WithFlags([]byte(text), func(f string) bool { return f == flag }, nil); err == nil {
			return string(out)
		}
		return text
	}
	name := regexp.QuoteMeta(flag)
	if item := regexp.MustCompile(`(?m)^ *- ["']?(--)?` + name + `=.*\n?`); item.MatchString(text) { // k3s's config.yaml
		text = item.ReplaceAllString(text, "")
		for emptyArgs.MatchString(text) { // the matches of adjacent lists overlap
			text = emptyArgs.ReplaceAllString(text, "$1 []$2")
		}
	}
	value := `(?:="[^"\s]*"|=[^\s"'\\]*| +[^\s"'\\$-][^\s"'\\]*)?`
	return regexp.MustCompile(`(?m)(^|[\s"'=])--`+name+value+`(?: |(["'\\]|\r?$))`).ReplaceAllString(text, "$1$2")
}

// emptyArgs matches a list of arguments without items, which k3s would pass on as one empty flag.
var emptyArgs = regexp.MustCompile(`(?m)^([\w-]+-arg\+?:)((?:[ \t\r]*(?:#.*)?\n)+(?:\z|[\w"']))`)

var listFlag = regexp.MustCompile(`(feature-gates|(?:en|dis)able-admission-plugins)=([\w=,]+)`)

// withoutValue removes a feature gate or an admission plugin from its flag, or from the kubelet's featureGates.
func withoutValue(text, name string) string {
	for _, m := range listFlag.FindAllStringSubmatch(text, -1) {
		rest := slices.DeleteFunc(strings.Split(m[2], ","), func(v string) bool { return v == name || strings.HasPrefix(v, name+"=") })
		if len(rest) == 0 && strings.Count(text, m[1]+"=") == 1 {
			text = withoutFlag(text, m[1])
		} else {
			text = strings.Replace(text, m[0], m[1]+"="+strings.Join(rest, ","), 1)
		}
	}
	return regexp.MustCompile(`(?m)^ +`+name+`: *(true|false)\r?\n`).ReplaceAllString(text, "")
}
