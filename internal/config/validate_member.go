package config

import (
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

func (j *validator) members() {
	if len(j.cfg.Members) == 0 {
		j.add([]any{"members"}, "at least one etcd member is required")
	}
	names := map[string]int{}
	clients, peers := map[string]string{}, map[string]string{}
	for i, m := range j.cfg.Members {
		path := []any{"members", i}
		j.name(at(path, "name"), "member", m.Name, names, i)
		j.hostExists(path, m.Host)
		j.urls(at(path, "clientURLs"), m.Name, m.ClientURLs, clients)
		j.urls(at(path, "peerURLs"), m.Name, m.PeerURLs, peers)
		j.run(at(path, "run"), m.Host, m.Run)
		c := m.Certificates
		for _, f := range []struct{ name, value string }{
			{"server", c.Server}, {"peer", c.Peer}, {"ca", c.CA}, {"peerCA", c.PeerCA},
		} {
			if f.value != "" {
				j.absolute(at(path, "certificates", f.name), f.value)
			}
		}
	}
	j.directories()
}

// directories checks that no directory is inside another. A data dir is moved aside as a whole, and
// would take the inner one with it.
func (j *validator) directories() {
	type directory struct {
		path         []any
		machine, dir string
		owner        i18n.Text
	}
	var all []directory
	for i, m := range j.cfg.Members {
		path := []any{"members", i}
		h, _ := j.cfg.Host(m.Host)
		machine := machineOf(h)
		j.visible(at(path, "dataDir"), m.DataDir)
		j.visible(at(path, "walDir"), m.WALDir)
		if j.absolute(at(path, "dataDir"), m.DataDir) {
			if filepath.Clean(m.DataDir) == "/" {
				j.add(at(path, "dataDir"), "cannot be the root directory")
				continue
			}
			all = append(all, directory{at(path, "dataDir"), machine, filepath.Clean(m.DataDir), i18n.Textf("the data dir of member %s", m.Name)})
		}
		if m.WALDir != "" && j.absolute(at(path, "walDir"), m.WALDir) {
			wal := filepath.Clean(m.WALDir)
			if wal == filepath.Clean(m.DataDir) || wal == filepath.Join(m.DataDir, "member", "wal") {
				j.add(at(path, "walDir"), "omit this field: by default the WAL is stored in member/wal below the data dir")
			} else {
				all = append(all, directory{at(path, "walDir"), machine, wal, i18n.Textf("the WAL directory of member %s", m.Name)})
			}
		}
	}
	for i, h := range j.cfg.Hosts {
		if filepath.IsAbs(h.StatePath()) {
			all = append(all, directory{[]any{"hosts", i, "stateDir"}, machineOf(h), filepath.Clean(h.StatePath()), i18n.Textf("the state directory of host %s", h.Name)})
		}
	}
	for i, a := range all {
		for _, b := range all[:i] {
			aState, bState := a.path[0] == "hosts", b.path[0] == "hosts"
			switch {
			case a.machine != b.machine:
			case aState && bState: // checked by hosts
			case a.dir == b.dir:
				j.add(a.path, "%s is also %s", a.dir, b.owner)
			case within(a.dir, b.dir) && !bState:
				j.add(a.path, "%s is inside %s, which is renamed as a whole", a.dir, b.owner)
			case within(b.dir, a.dir) && !aState:
				j.add(b.path, "%s is inside %s, which is renamed as a whole", b.dir, a.owner)
			}
		}
	}
}

// nonUTF8Problem returns the problem with a path that is not valid UTF-8, or the zero Text. Facts
// and plans are JSON, which cannot represent such a path, so its data would be considered lost.
func nonUTF8Problem(path string) i18n.Text {
	if utf8.ValidString(path) {
		return i18n.Text{}
	}
	return i18n.Textf("%q is not valid UTF-8, so it cannot appear in a plan: create a symlink on its host and use that path here, for example\n  ln -s %s /var/lib/etcd-link", path, cluster.ShellBytes(path))
}

func within(dir, parent string) bool {
	return strings.HasPrefix(dir, strings.TrimSuffix(parent, "/")+"/")
}

// urls checks the syntax that etcd requires (client/pkg/types/urls.go), and that no URL is used twice.
func (j *validator) urls(path []any, member string, list []string, owners map[string]string) {
	if len(list) == 0 {
		j.add(path, "at least one URL is required")
	}
	for i, raw := range list {
		if why := urlProblem(raw); !why.IsZero() {
			j.add(at(path, i), "%q: %s", raw, why)
			continue
		}
		if owner, taken := owners[raw]; taken {
			j.add(at(path, i), "%s is already a URL of member %s", raw, owner)
		}
		owners[raw] = member
	}
}

// urlProblem returns what is wrong with a member's URL, or the zero Text.
func urlProblem(raw string) i18n.Text {
	if raw != strings.TrimSpace(raw) {
		return i18n.Textf("has leading or trailing spaces")
	}
	u, err := url.Parse(raw)
	if err != nil {
		return i18n.Textf("is not a valid URL")
	}
	switch u.Scheme {
	case "http", "https":
	case "unix", "unixs":
		if u.Host+u.Path == "" {
			return i18n.Textf("has no socket path")
		}
		return i18n.Text{}
	default:
		return i18n.Textf("must begin with http:// or https://")
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	switch {
	case u.Hostname() == "":
		return i18n.Textf("has no host")
	case err != nil || port == 0:
		return i18n.Textf("needs a port, as in https://10.0.0.11:2379")
	case u.User != nil:
		return i18n.Textf("must not contain a user or a password")
	case u.Path != "" && u.Path != "/" || u.RawQuery != "" || u.Fragment != "":
		return i18n.Textf("must end after the port")
	}
	return i18n.Text{}
}

func (j *validator) run(path []any, host string, run cluster.Supervisor) {
	ways := 0
	for _, set := range []bool{run.Systemd != "", run.StaticPod != "", run.Process != nil} {
		if set {
			ways++
		}
	}
	switch {
	case ways == 0:
		j.add(path, "one of systemd (a unit), staticPod (a manifest) or process (a command) is required, to start and stop the member")
	case ways > 1:
		j.add(path, "systemd, staticPod and process are mutually exclusive: only one of them can start and stop the member")
	case run.Systemd != "":
		j.unit(at(path, "systemd"), run.Systemd)
	case run.StaticPod != "":
		j.manifest(at(path, "staticPod"), run.StaticPod)
		if _, ok := j.cfg.Node(host); !ok {
			j.add(at(path, "staticPod"), "host %s must be listed in kubernetes.nodes, because its kubelet and container runtime run this pod", host)
		}
	default:
		j.process(at(path, "process"), *run.Process)
	}
}

func (j *validator) unit(path []any, value string) {
	unit := strings.TrimSuffix(value, ".service")
	if unit == "" || strings.HasPrefix(unit, "-") || strings.ContainsAny(unit, "/ \t\n*?[") || strings.HasSuffix(unit, "@") {
		j.add(path, "invalid service unit %q: expected a name like etcd.service or etcd@main.service", value)
	}
}

func (j *validator) process(path []any, p cluster.Process) {
	if len(p.Command) == 0 {
		j.add(at(path, "command"), "is empty: the binary and its arguments are required")
	} else {
		j.absolute(at(path, "command", 0), p.Command[0])
	}
	for i, a := range p.Command {
		if _, value, _ := strings.Cut(a, "="); i > 0 && !utf8.ValidString(a) {
			j.add(at(path, "command", i), "%s", nonUTF8Problem(value))
		}
		if i > 0 && forcesNewCluster(strings.TrimLeft(a, "-"), strings.HasPrefix(a, "-")) {
			j.add(at(path, "command", i), "--force-new-cluster would remove all other members at every start: delete it")
		}
	}
	for i, e := range p.Env {
		name, value, ok := strings.Cut(e, "=")
		switch {
		case !ok || name == "" || strings.ContainsAny(name, " \t"):
			j.add(at(path, "env", i), "%q must be NAME=VALUE", name)
		case name == "ETCD_FORCE_NEW_CLUSTER" && !falsy(value):
			j.add(at(path, "env", i), "ETCD_FORCE_NEW_CLUSTER would remove all other members at every start: delete it")
		}
	}
	if p.Dir != "" {
		j.absolute(at(path, "dir"), p.Dir)
	}
	if p.Log != "" {
		j.absolute(at(path, "log"), p.Log)
	}
}

func forcesNewCluster(flag string, isFlag bool) bool {
	name, value, has := strings.Cut(flag, "=")
	return isFlag && name == "force-new-cluster" && (!has || !falsy(value))
}

func falsy(s string) bool {
	v, err := strconv.ParseBool(s)
	return s == "" || err == nil && !v
}
