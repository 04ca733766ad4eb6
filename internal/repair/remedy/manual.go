package remedy

import (
	"cmp"
	"context"
	"net/netip"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
)

var lineNumber = regexp.MustCompile(`\b(?:line|row) (\d+)`)

// adviseOperator says where a person has to look, if Salvor has no repair.
func (d *draft) adviseOperator(ctx context.Context) {
	if advice := d.networkAdvice(ctx); !advice.IsZero() {
		d.Manual = append(d.Manual, advice)
		return
	}
	for _, p := range d.Trouble.Suspects {
		if d.Trouble.Link.Before(p.Link) { // its errors are only a consequence
			continue
		}
		message := p.Problem.String()
		if message == "" && len(p.Errors) > 0 {
			message = p.Errors[0]
		}
		for _, advice := range []i18n.Text{portAdvice(p, message), d.locate(p, message)} {
			if !advice.IsZero() {
				d.Manual = append(d.Manual, advice)
				return
			}
		}
	}
}

var addressInUse = regexp.MustCompile(`listen tcp\d? (\S*)(:\d+): bind: address already in use`)

// portAdvice names what holds a port that p needs. Only a person knows whether that may be stopped.
func portAdvice(p cluster.Program, message string) i18n.Text {
	m := addressInUse.FindStringSubmatch(message)
	if m == nil {
		return i18n.Text{}
	}
	at, _ := netip.ParseAddrPort(cmp.Or(m[1], "0.0.0.0") + m[2])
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
		return i18n.Textf("%s (PID %d) holds port %d. Give it another port, or stop it with `%s`.", owner.Name(), owner.PID, at.Port(), stop)
	}
	return i18n.Text{}
}

// startsSessions matches the units that also contain the processes of others.
var startsSessions = regexp.MustCompile(`^(ssh|cron|user@|docker|containerd|k3s)`)

// networkAdvice explains an endpoint that has no address, or that the host's firewall blocks.
func (d *draft) networkAdvice(ctx context.Context) i18n.Text {
	n, _ := d.host.Config.Node(d.host.Name)
	own, err := url.Parse(n.API)
	if d.Trouble.Link != cluster.LinkEndpoint || err != nil {
		return i18n.Text{}
	}
	if m := lookupError.FindStringSubmatch(d.evidence(d.Trouble.Suspects[0])); m != nil {
		return i18n.Textf("The name %s does not resolve. Correct the DNS, or run `echo 'ADDRESS %s' >> /etc/hosts` with the endpoint's address.", m[1], m[1])
	}
	if !regexp.MustCompile(`dial tcp|EOF|reset by peer`).MatchString(d.evidence(d.Trouble.Suspects[0])) {
		return i18n.Text{}
	}
	rules, _ := exec.CommandContext(ctx, "iptables", "-w", "1", "-S", "INPUT").Output() // many hosts have no iptables
	if m := regexp.MustCompile(`(?m)^-A (.*--dport ` + own.Port() + ` .*-j (?:REJECT|DROP).*)$`).FindSubmatch(rules); m != nil {
		return i18n.Textf("A firewall rule blocks the API server's port. If that is not intended, run `iptables -D %s`, and remove it from the saved rules.", string(m[1]))
	}
	if u, _ := node.ShowUnit(ctx, "firewalld"); u.Active == "active" {
		return i18n.Textf("firewalld is running, and may block the API server. Open its port with `firewall-cmd --permanent --add-port=%s/tcp && firewall-cmd --reload`.", own.Port())
	}
	return i18n.Textf("The API server itself works at %s. Check the load balancer and the firewalls in front of it.", n.API)
}

// locate returns the command for the file that an error names, or for the line that has most of its rare words.
func (d *draft) locate(p cluster.Program, message string) (advice i18n.Text) {
	named, best := addressWords(message), 0
	for _, f := range d.host.Files(p) {
		isNamed := slices.Contains(named, strings.ToLower(f.Name))
		if isNamed && f.Lost() {
			return recreate(f.Name)
		}
		if m := lineNumber.FindStringSubmatch(message); m != nil && isNamed {
			return editLine(p, f.Name, m[1])
		}
		text := strings.ToLower(strings.ReplaceAll(string(comment.ReplaceAll(f.Data, nil)), "://", " "))
		for i, line := range strings.Split(text, "\n") {
			score := 0
			for _, w := range words(line) {
				if slices.Contains(named, w) && strings.Count(text, w) == 1 {
					score += len(w)
				}
			}
			const commonWord = 10 // a single word up to this length may match by chance
			if score > max(best, commonWord) && !f.IsPEM() {
				advice, best = editLine(p, f.Name, strconv.Itoa(i+1)), score
			}
		}
	}
	return advice
}

func editLine(p cluster.Program, name, line string) i18n.Text {
	command := "vi +" + line + " " + cmdline.QuoteShell(name)
	if p.Unit != "" {
		command += " && systemctl daemon-reload && systemctl restart " + cmdline.QuoteShell(p.Unit)
	}
	return i18n.Textf("The error points at line %s of %s. Correct it with `%s`.", line, name, command)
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
