package firewall

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
)

// readIptables reads the filter table with iptables or ip6tables.
func readIptables(ctx context.Context, tool string) []filter {
	listing := string(output(ctx, tool, "-w", "1", "-S"))
	if listing == "" {
		return nil
	}
	return []filter{parseIptables(tool, listing)}
}

func parseIptables(tool, listing string) filter {
	f := filter{applies: anyOf(family, []string{"ipv4"}, tool != "iptables"), input: "INPUT", chains: map[string][]rule{}, policy: rule{verdict: accept}}
	for line := range strings.Lines(listing) {
		line = strings.TrimSpace(line)
		switch words := strings.Fields(comment.ReplaceAllString(line, "")); {
		case line == "-P INPUT DROP":
			f.policy = rule{text: line, verdict: reject}
		case len(words) > 2 && words[0] == "-A":
			r := parseIptablesRule(words[2:])
			r.text = line
			f.chains[words[1]] = append(f.chains[words[1]], r)
		}
	}
	f.open = func(c Connection) string {
		switch {
		case f.chains["INPUT_ZONES"] != nil:
			return f.openInFirewalld(c)
		case f.chains["ufw-before-input"] != nil || f.chains["ufw6-before-input"] != nil:
			return openInUfw(c)
		case len(c.Clients) > 0:
			return tool + " -I INPUT -s " + strings.Join(c.clients(), ",") + " -p tcp --dport " + c.port() + " -j ACCEPT"
		}
		return tool + " -I INPUT -p tcp --dport " + c.port() + " -j ACCEPT"
	}
	return f
}

// openInUfw returns the command that makes a rule the first. ufw refuses to insert one that it has, even with another
// action. Appending it replaces such a rule, which can then be deleted.
func openInUfw(c Connection) string {
	rule := "allow proto tcp from $a to any port " + c.port()
	return "for a in " + cmp.Or(strings.Join(c.clients(), " "), "any") + "; do ufw " + rule + " && ufw delete " + rule + " && ufw prepend " + rule + "; done"
}

var comment = regexp.MustCompile(`--comment (?:"(?:[^"\\]|\\.)*"|\S+)`)

func parseIptablesRule(words []string) (r rule) {
	fields := map[string]field{"-p": protocol, "-s": source, "-d": destination, "-i": inInterface,
		"--dport": port, "--dports": port, "--state": state, "--ctstate": state}
	for i, option := range words[:len(words)-1] {
		value, negated := words[i+1], i > 0 && words[i-1] == "!"
		f, known := fields[option]
		switch {
		case known:
			r.require(f, strings.Split(value, ","), negated)
		case option == "-j" || option == "-g":
			r.verdict, r.target = iptablesVerdict(option, value), value
			return r
		case option == "--dst-type": // ufw accepts only what is addressed to the host
			r.conditions = append(r.conditions, func(Connection) bool { return slices.Contains(strings.Split(value, ","), "LOCAL") != negated })
		case strings.HasPrefix(option, "-") && option != "-m":
			r.unsure = true
		}
	}
	return r
}

func iptablesVerdict(option, target string) verdict {
	if v, known := map[string]verdict{"ACCEPT": accept, "DROP": reject, "REJECT": reject, "RETURN": back}[target]; known {
		return v
	}
	if option == "-g" {
		return goTo
	}
	return jump // a target such as LOG has no chain, so the packet goes on
}

// DropsForwarded returns the first of some iptables tools whose FORWARD chain has the policy DROP, or "".
func DropsForwarded(ctx context.Context, tools ...string) string {
	for _, tool := range tools {
		if strings.HasPrefix(string(output(ctx, tool, "-w", "1", "-S", "FORWARD")), "-P FORWARD DROP") {
			return tool
		}
	}
	return ""
}
