package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/lab/state"
)

// The functions in this file find what a cluster reads, and change it at random. They know nothing of Salvor's rules.

// damage is a change that has been made, and may break the cluster.
type damage struct {
	what string
	// object is the damaged object, if any.
	object string
	// restart makes the programs read their settings again, and putBack takes the change back.
	restart, putBack func()
}

func pickOne[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }

// listSetupFiles prints the small files that the units of the kubelet and the runtime name, and those that are named
// by their processes, by the containers' processes, or by any of those files. Of a directory, it takes the files.
const listSetupFiles = `paths() { grep -aoE '/(etc|var/lib/kubelet|usr/lib/systemd)/[A-Za-z0-9_./-]+' | sort -u; }
	named=$({ systemctl show kubelet containerd -p FragmentPath,DropInPaths,EnvironmentFiles; containerd config dump | grep conf_dir; echo /etc/containerd
		for p in $(pidof kubelet) $(ctr -n k8s.io tasks ls | awk '$2 + 0 > 0 { print $2 }'); do tr '\0' ' ' </proc/$p/cmdline; done; } | paths)
	find $named $(grep -h Path: $named | paths) -maxdepth 1 -type f -size -64 ! -name '.*' | sort -u`

// setupFiles returns the files that a node's control plane reads.
func (b *bench) setupFiles(host string) []string {
	out, _ := b.on(host, "exec 2>/dev/null; "+listSetupFiles) // some of the paths do not exist
	if out == "" {
		b.Fatalf("found no files on %s", host)
	}
	return strings.Fields(out)
}

// pathOn returns where this machine has a lab machine's file.
func (b *bench) pathOn(host, path string) string {
	m, err := b.lab.Find(host)
	b.must(err)
	return filepath.Join(state.Site().Root(m), path)
}

// writeOn replaces the content of a file on a machine, and keeps its mode if it exists.
func (b *bench) writeOn(host, path, content string, mode os.FileMode) {
	b.must(os.WriteFile(b.pathOn(host, "/root/edited"), []byte(content), mode))
	b.shell(host, fmt.Sprintf("cp /root/edited %s && rm /root/edited", path))
}

var wordOrNumber = regexp.MustCompile(`[A-Za-z]{4,}|[0-9]+`)

// garble makes one mistake in a text: a word loses a letter, a number changes, or a line is lost.
func garble(r *rand.Rand, text string) (garbled, what string) {
	words := wordOrNumber.FindAllStringIndex(text, -1)
	if len(words) == 0 {
		return text + "x", "x is appended"
	}
	at := pickOne(r, words)
	start := strings.LastIndex(text[:at[0]], "\n") + 1
	line, _, _ := strings.Cut(text[start:], "\n")
	if rest := text[min(start+len(line)+1, len(text)):]; line != text && r.IntN(4) == 0 {
		return text[:start] + rest, fmt.Sprintf("the line %.70q is lost", strings.TrimSpace(line))
	}
	word := text[at[0]:at[1]]
	wrong := word[:len(word)-1]
	if last := word[len(word)-1]; last <= '9' {
		wrong += fmt.Sprint((last - '0' + 1) % 10)
	}
	return text[:at[0]] + wrong + text[at[1]:], fmt.Sprintf("%.20s becomes %.20s in %.70q", word, wrong, strings.TrimSpace(line))
}

// damageFile deletes, truncates or garbles a file. Keys and certificates are most of the files, and are taken less often.
func (b *bench) damageFile(r *rand.Rand, host string, files []string) damage {
	path := pickOne(r, files)
	for range 2 {
		if strings.Contains(path, "/pki/") {
			path = pickOne(r, files)
		}
	}
	info, err := os.Stat(b.pathOn(host, path))
	b.must(err)
	content, err := os.ReadFile(b.pathOn(host, path))
	b.must(err)
	wrong, what := garble(r, string(content))
	switch r.IntN(8) {
	case 0:
		what = "deleted"
		b.shell(host, "rm "+path)
	case 1:
		wrong, what = string(content[:len(content)/2]), "truncated"
		fallthrough
	default:
		b.writeOn(host, path, wrong, info.Mode())
	}
	return damage{
		what:    path + ": " + what,
		restart: func() { _, _ = b.on(host, outageFunctions+"set +e; systemctl daemon-reload; reboot") }, // a unit may fail to start
		putBack: func() { b.writeOn(host, path, string(content), info.Mode()) },
	}
}

// addOnNamespace has the pods of the control plane and of its add-ons.
const addOnNamespace = "kube-system"

// tryKubectl runs kubectl in addOnNamespace, with text on its standard input.
func (b *bench) tryKubectl(input string, args ...string) (string, error) {
	cmd, out, said := b.command("lab", slices.Concat([]string{"kubectl", "--request-timeout=10s", "--namespace", addOnNamespace}, args)...)
	cmd.Stdin = strings.NewReader(input)
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("kubectl %s: %w: %s", args[0], err, said)
	}
	return out.String(), nil
}

// setupObjects returns the workloads in addOnNamespace, and what they and the pods there refer to or are named in.
func (b *bench) setupObjects() (names []string) {
	get := func(kinds, template string) []string {
		out, err := b.tryKubectl("", "get", kinds, "-o", "jsonpath={range .items[*]}"+template+`{"\n"}{end}`)
		b.must(err)
		return strings.Split(strings.TrimSpace(out), "\n")
	}
	const own = "{.kind}/{.metadata.name}"
	names = slices.Concat(get("deployments,daemonsets,services", own),
		get("deployments,daemonsets", "ServiceAccount/{.spec.template.spec.serviceAccountName}"),
		get("deployments,daemonsets", "ConfigMap/{.spec.template.spec.volumes[*].configMap.name}"))
	programs := get("pods", "{.spec.containers[0].name}")
	for _, line := range get("clusterrolebindings", own+" {.roleRef.kind}/{.roleRef.name} {.subjects[0].name}") {
		if words := strings.Fields(line); len(words) == 3 && slices.Contains(programs, strings.TrimPrefix(words[2], "system:")) {
			names = append(names, words[:2]...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// garbleValue drops or garbles one field below v, and returns the new value of v.
func garbleValue(r *rand.Rand, v any) (garbled any, what string) {
	drops := r.IntN(8) == 0
	switch v := v.(type) {
	case fields:
		if len(v) == 0 {
			return v, ""
		}
		name := pickOne(r, slices.Sorted(maps.Keys(v)))
		if v[name], what = garbleValue(r, v[name]); drops {
			delete(v, name)
			what = " is dropped"
		}
		return v, "." + name + what
	case []any:
		if len(v) == 0 {
			return v, ""
		}
		i := r.IntN(len(v))
		if drops {
			return slices.Delete(v, i, i+1), fmt.Sprintf("[%d] is dropped", i)
		}
		v[i], what = garbleValue(r, v[i])
		return v, fmt.Sprintf("[%d]%s", i, what)
	case string:
		text, what := garble(r, v)
		return text, ": " + what
	case bool:
		return !v, " is inverted"
	case float64:
		wrong := pickOne(r, []float64{0, v + 1})
		return wrong, fmt.Sprint(" becomes ", wrong)
	}
	return v, ""
}

// restartAddOns replaces the pods of the add-ons. The annotation ends the backoff of a controller that could not create them.
func (b *bench) restartAddOns() {
	_, _ = b.tryKubectl("", "annotate", "daemonsets,replicasets", "--all", "--overwrite", fmt.Sprint("retry=", time.Now().Unix())) // one may be going
	_, err := b.tryKubectl("", "delete", "pods", "--selector", "tier!=control-plane", "--grace-period=1")
	b.must(err)
}

// damageObject deletes an object or garbles one of its fields. It reports false if the API server refuses that, or
// the object is gone.
func (b *bench) damageObject(r *rand.Rand, name string) (damage, bool) {
	original, err := b.tryKubectl("", "get", name, "-o", "json")
	if err != nil {
		return damage{}, false
	}
	var o fields
	b.must(json.Unmarshal([]byte(original), &o))
	head := fields{"apiVersion": o["apiVersion"], "kind": o["kind"], "metadata": o["metadata"]}
	delete(o["metadata"].(fields), "resourceVersion")
	delete(o["metadata"].(fields), "uid")
	maps.DeleteFunc(o, func(key string, _ any) bool { return head[key] != nil || key == "status" })
	encode := func() string {
		whole := maps.Clone(o)
		maps.Copy(whole, head)
		text, err := json.Marshal(whole)
		b.must(err)
		return string(text)
	}
	original = encode()
	d := damage{what: name + " is deleted", object: name, restart: b.restartAddOns, putBack: func() {
		if _, err := b.tryKubectl(original, "replace", "-f", "-"); err != nil {
			_, err = b.tryKubectl(original, "create", "-f", "-")
			b.must(err)
		}
	}}
	if len(o) == 0 || r.IntN(6) == 0 {
		_, err = b.tryKubectl("", "delete", name)
		return d, err == nil
	}
	var what string
	if spec, _ := o["spec"].(fields); spec["template"] != nil && r.IntN(5) > 0 { // most of a workload's settings are its pods'
		_, what = garbleValue(r, spec["template"].(fields)["spec"])
	} else {
		_, what = garbleValue(r, o)
	}
	d.what = name + " " + what
	_, err = b.tryKubectl(encode(), "replace", "-f", "-")
	return d, err == nil
}

// damagePlacement keeps pods from being created or scheduled, without touching anything that they refer to.
func (b *bench) damagePlacement(r *rand.Rand) damage {
	commands := pickOne(r, [][2]string{
		{"taint nodes --all --overwrite maintenance=soon:NoSchedule", "taint nodes --all maintenance-"},
		{"cordon --selector kubernetes.io/hostname", "uncordon --selector kubernetes.io/hostname"},
		{"create quota few --hard=pods=1", "delete quota few"},
	})
	b.kubectl("--namespace " + addOnNamespace + " " + commands[0])
	return damage{what: "kubectl " + commands[0], restart: b.restartAddOns, putBack: func() {
		_, _ = b.tryKubectl("", strings.Fields(commands[1])...) // Salvor may have done a part of it
	}}
}
