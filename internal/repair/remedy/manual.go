package remedy

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// advice is a step for a person. command is the shell command in its text, if there is one.
type advice struct {
	text    i18n.Text
	command string
}

// advise adds the first advice that is not empty, and reports whether there was one.
func (d *draft) advise(all ...advice) bool {
	i := slices.IndexFunc(all, func(a advice) bool { return !a.text.IsZero() })
	if i >= 0 {
		d.Manual, d.ManualCommand = append(d.Manual, all[i].text), cmp.Or(d.ManualCommand, all[i].command)
	}
	return i >= 0
}

// adviseOperator says where a person has to look, if Salvor has no repair.
func (d *draft) adviseOperator() {
	for _, p := range d.Trouble.Suspects {
		if d.Trouble.Link.Before(p.Link) { // its errors are only a consequence
			continue
		}
		message := p.Problem.String()
		if message == "" && len(p.Errors) > 0 {
			message = p.Errors[0]
		}
		if d.advise(portAdvice(p, message), d.snapshotAdvice(message), bridgeAdvice(message), d.leftoverAdvice(message), d.locate(p, message)) {
			return
		}
	}
}

// portAdvice names what holds a port that p needs. Only a person knows whether that may be stopped.
func portAdvice(p cluster.Program, message string) advice {
	at, busy := logscan.BusyAddress(message)
	if !busy {
		return advice{}
	}
	sockets, _ := proc.Listeners(at) // without them, the error still names the port
	for _, socket := range sockets {
		owner, found := proc.SocketOwner(socket)
		owner.Command, _ = owner.ReadCommand() // it may have exited
		g := owner.Group()
		startedAlike := g.Pod || g.Container || p.Manifest == ""
		if !found || owner.Name() == "" || startedAlike && strings.HasPrefix(p.Name, owner.Name()) { // an earlier instance is still shutting down
			continue
		}
		stop := "kill " + strconv.Itoa(owner.PID)
		if g.Unit != "" && !g.Container && !startsSessions.MatchString(g.Unit) {
			stop = "systemctl disable --now " + cmdline.QuoteShell(g.Unit)
		}
		return advice{i18n.Textf("%s (PID %d) holds port %d. Give it another port, or stop it with `%s`.", owner.Name(), owner.PID, at.Port(), stop), stop}
	}
	return advice{}
}

// startsSessions matches the units that also contain the processes of others.
var startsSessions = regexp.MustCompile(`^(ssh|cron|user@|docker|containerd|k3s)`)

// locate returns the command for the file that an error names, or for the line that has most of its rare words.
func (d *draft) locate(p cluster.Program, message string) (found advice) {
	named, best := addressWords(message), 0
	for _, f := range d.host.Files(p) {
		isNamed := slices.Contains(named, strings.ToLower(f.Name))
		if isNamed && f.Lost() {
			return advice{text: recreate(f.Name)}
		}
		if lines := logscan.LineNumbers(message); len(lines) > 0 && isNamed {
			return editLine(p, f.Name, strconv.Itoa(lines[0]))
		}
		text := strings.ToLower(strings.ReplaceAll(string(comment.ReplaceAll(f.Data, nil)), "://", " "))
		for i, line := range strings.Split(text, "\n") {
			score := 0
			for _, w := range words(line) {
				if slices.Contains(named, w) && strings.Count(text, w) == 1 && w != "kube-system" { // the errors of any request may name that
					score += len(w)
				}
			}
			const commonWord = 10 // a single word up to this length may match by chance
			if score > max(best, commonWord) && !f.IsPEM() {
				found, best = editLine(p, f.Name, strconv.Itoa(i+1)), score
			}
		}
	}
	return found
}

func editLine(p cluster.Program, name, line string) advice {
	command := "vi +" + line + " " + cmdline.QuoteShell(name)
	if p.Unit != "" {
		command += " && systemctl daemon-reload && systemctl restart " + cmdline.QuoteShell(p.Unit)
	}
	return advice{i18n.Textf("The error points at line %s of %s. Correct it with `%s`.", line, name, command), command}
}

func recreate(name string) i18n.Text {
	base := strings.TrimSuffix(filepath.Base(name), filepath.Ext(name))
	phase := ""
	switch dir := filepath.Dir(name); {
	case base == "ca" || base == "sa" || strings.HasSuffix(base, "-ca"): // a new one would lock everything out
	case dir == "/etc/kubernetes/pki" && filepath.Ext(name) == ".crt":
		phase = "certs " + base
	case dir == "/etc/kubernetes/pki/etcd" && filepath.Ext(name) == ".crt":
		phase = "certs etcd-" + base
	case dir == "/etc/kubernetes" && filepath.Ext(name) == ".conf":
		phase = "kubeconfig " + base
	case dir == node.DefaultManifestDir && strings.HasPrefix(base, "kube-"):
		phase = "control-plane " + strings.TrimPrefix(base, "kube-")
	}
	if phase == "" {
		return i18n.Textf("%s is missing or empty. Copy it from another node, or from a backup with `salvor vault get --bundle DIR`.", name)
	}
	return i18n.Textf("%s is missing or empty. Create it with `kubeadm init phase %s --config FILE`, using the cluster's kubeadm configuration.", name, phase)
}
