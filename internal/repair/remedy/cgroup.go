package remedy

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

const containerdConfig = "/etc/containerd/config.toml"

var (
	kubeletDriver = regexp.MustCompile(`(?m)(^cgroupDriver: *["']?|--cgroup-driver[= ]["']?)(systemd|cgroupfs)`)
	runtimeDriver = regexp.MustCompile(`(?mi)^(\s*SystemdCgroup\s*=\s*"?)(true|false)`)
	disabledCRI   = regexp.MustCompile(`(?m)^(\s*disabled_plugins\s*=\s*\[[^\]]*?)["'](?:io\.containerd\.grpc\.v1\.)?cri["'],? *`)
)

// enableCRI turns on containerd's CRI plugin. It is off in the file that Docker's packages install, which
// also lacks the node's other settings, so the recorded file is better.
func (d *draft) enableCRI(p cluster.Program) {
	if d.Trouble.Link != cluster.LinkRuntime || !p.Running() {
		return
	}
	// The file is as good for another version of containerd, and a package upgrade is what replaces it.
	for _, good := range d.record.Programs[p.Name] {
		if v := (setup.Versions{Good: good, Now: d.file(good.Name)}); v.Differ() && !good.Absent && disabledCRI.Match(v.Now.Data) && !disabledCRI.Match(good.Data) {
			d.revert(p, []setup.Versions{v})
		}
	}
	if d.rewrite(p, i18n.Textf("enable containerd's CRI plugin"), func(text string) string { return disabledCRI.ReplaceAllString(text, "$1") }) &&
		!strings.Contains(string(comment.ReplaceAll(d.file(containerdConfig).Data, nil)), "[plugins") {
		d.Warnings = append(d.Warnings, i18n.Textf("%s looks like a package's default. Add any sandbox image and registry mirrors that the node had.", containerdConfig))
	}
}

// keepOneCgroupDriver adapts an edited configuration of the kubelet or containerd to the other's cgroup driver.
// With two drivers the node works at first, and then its containers are killed every few minutes.
func (d *draft) keepOneCgroupDriver() {
	programs := d.host.Programs("containerd")
	named := func(name string) cluster.Program {
		return programs[max(0, slices.IndexFunc(programs, func(p cluster.Program) bool { return p.Name == name }))]
	}
	if len(d.files) == 0 || len(programs) == 0 || named("kubelet").Name != "kubelet" || d.host.File(containerdConfig).Absent && !d.edits(containerdConfig) {
		return
	}
	kubelet, runtime := named("kubelet"), named("containerd")
	if endpoint := d.kubelet(kubelet).Runtime; endpoint != "" && !strings.Contains(endpoint, "containerd") {
		return
	}
	drivers := func(file func(string) setup.Item) [2]bool {
		return [2]bool{d.usesSystemd(kubelet, kubeletDriver, file), d.usesSystemd(runtime, runtimeDriver, file)}
	}
	before, after := drivers(d.host.File), drivers(d.file)
	if after[0] == after[1] || d.record.Programs[runtime.Name] != nil && after == drivers(d.recordedFile) { // newer kubelets ask the runtime
		return
	}
	switch {
	case d.edits(containerdConfig):
		d.setRuntimeDriver(runtime, after[0])
	case before[0] != after[0] && runtimeDriver.Match(d.file(containerdConfig).Data): // its default depends on its version
		d.setKubeletDriver(kubelet, after[1])
	}
}

// usesSystemd reports whether a program's files select the systemd driver. Both programs default to cgroupfs.
func (d *draft) usesSystemd(p cluster.Program, setting *regexp.Regexp, file func(string) setup.Item) bool {
	inFile, inFlag := "", ""
	for _, f := range append([]setup.Item{{Name: containerdConfig}}, d.host.Files(p)...) { // Files omits it if it is lost
		for _, m := range setting.FindAllStringSubmatch(comment.ReplaceAllString(string(file(f.Name).Data), ""), -1) {
			if strings.HasPrefix(m[1], "--") {
				inFlag = m[2]
			} else {
				inFile = m[2]
			}
		}
	}
	return slices.Contains([]string{"systemd", "true"}, strings.ToLower(cmp.Or(inFlag, inFile)))
}

func (d *draft) recordedFile(name string) setup.Item {
	files := d.record.Files()
	if i := slices.IndexFunc(files, func(x setup.Item) bool { return x.Name == name }); i >= 0 {
		return files[i]
	}
	return setup.Item{Name: name, Absent: true}
}

func (d *draft) setKubeletDriver(p cluster.Program, systemd bool) {
	driver := map[bool]string{true: "systemd", false: "cgroupfs"}[systemd]
	step := i18n.Textf("keep %s on the cgroup driver %s", p.Name, driver)
	if d.rewrite(p, step, func(text string) string { return kubeletDriver.ReplaceAllString(text, "${1}"+driver) }) {
		return
	}
	if config := d.file(d.kubelet(p).Flags["config"]); !config.Lost() && !config.Unknown {
		d.write(p, step, config.With(fmt.Appendf(nil, "%s\ncgroupDriver: %s\n", strings.TrimRight(string(config.Data), "\n"), driver)))
	}
}

func (d *draft) setRuntimeDriver(p cluster.Program, systemd bool) {
	step := i18n.Textf("keep %s on the cgroup driver %s", p.Name, map[bool]string{true: "systemd", false: "cgroupfs"}[systemd])
	if d.rewrite(p, step, func(text string) string { return runtimeDriver.ReplaceAllString(text, fmt.Sprintf("${1}%t", systemd)) }) || !systemd {
		return
	}
	config := d.file(containerdConfig)
	d.write(p, step, config.With([]byte(withSystemdCgroup(string(config.Data)))))
}

var (
	configVersion = regexp.MustCompile(`(?m)^\s*version\s*=\s*(\d)`)
	runcTable     = regexp.MustCompile(`(?m)^\s*\[plugins\..*\.runtimes\.runc\]`)
	runcOptions   = regexp.MustCompile(`(?m)^([ \t]*)\[plugins\..*\.runtimes\.runc\.options\].*`)
)

// withSystemdCgroup adds SystemdCgroup to a configuration that lacks it (containerd's docs/cri/config.md).
func withSystemdCgroup(text string) string {
	if runcOptions.MatchString(text) {
		return runcOptions.ReplaceAllString(text, "$0\n$1  SystemdCgroup = true")
	}
	plugin := "cri"
	if m := configVersion.FindStringSubmatch(text); m != nil && m[1] == "2" {
		plugin = `"io.containerd.grpc.v1.cri"`
	} else if m != nil && m[1] != "1" {
		plugin = `"io.containerd.cri.v1.runtime"`
	}
	table := "plugins." + plugin + ".containerd.runtimes.runc"
	if text = strings.TrimRight(text, "\n") + "\n"; !runcTable.MatchString(text) {
		text += "[" + table + "]\n  runtime_type = \"io.containerd.runc.v2\"\n"
	}
	return text + "[" + table + ".options]\n  SystemdCgroup = true\n"
}
