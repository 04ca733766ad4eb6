package firewall

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// openInFirewalld returns the command that opens a port in the zones of its clients, now and after a reboot. It does
// not reload: before firewalld 2.0, that erases all iptables rules, including those of kube-proxy and the CNI.
func (f filter) openInFirewalld(c Connection) string {
	options := map[string]string{}
	for _, a := range c.Clients {
		c.From = a
		source := " family=" + map[bool]string{true: "ipv4", false: "ipv6"}[a.Is4()] + " source address=" + a.String()
		options[f.zoneOption(f.input, c, maxJumps)] += richRule(f.priority(c)+source, c)
	}
	if len(c.Clients) == 0 {
		option := " --add-port=" + c.port() + "/tcp"
		if priority := f.priority(c); priority != "" {
			option = richRule(priority, c)
		}
		options[f.zoneOption(f.input, c, maxJumps)] = option
	}
	var commands []string
	for _, zone := range slices.Sorted(maps.Keys(options)) {
		commands = append(commands, "firewall-cmd"+zone+options[zone], "firewall-cmd --permanent"+zone+options[zone])
	}
	return strings.Join(commands, " && ")
}

func richRule(attributes string, c Connection) string {
	return " --add-rich-rule='rule" + attributes + " port port=" + c.port() + " protocol=tcp accept'"
}

// priority returns the attribute that puts a rich rule before the one that rejects a connection, if there is such a
// rule (firewalld.richlanguage(5)). Otherwise it is left out, because firewalld 0.6 does not know it.
func (f filter) priority(c Connection) string {
	if r, _ := f.decide(c); strings.HasSuffix(r.chain, "_deny") || strings.HasSuffix(r.chain, "_pre") {
		return " priority=-32768"
	}
	return ""
}

// zoneOption returns the option that names the zone to which a chain sends a connection, or "". A source
// address can select another zone than the interface does.
func (f filter) zoneOption(chain string, c Connection, jumpsLeft int) (option string) {
	// Since firewalld 2.0, the chain for policies dispatches to the zones too.
	dispatches := strings.Contains(chain, "INPUT_ZONES") || chain == "filter_INPUT_POLICIES"
	for _, r := range f.chains[chain] {
		if jumpsLeft == 0 || r.target == "" || !r.matches(c) {
			continue
		}
		zone, isZone := strings.CutPrefix(strings.TrimPrefix(r.target, "filter_"), "IN_")
		if dispatches && isZone && !strings.HasPrefix(zone, "policy_") {
			return cmp.Or(option, " --zone="+zone)
		}
		option = cmp.Or(option, f.zoneOption(r.target, c, jumpsLeft-1))
	}
	return option
}
