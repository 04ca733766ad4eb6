package firewall

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// nftListing is the output of `nft -j list` (libnftables-json(5)).
type nftListing struct {
	Nftables []struct {
		Chain nftChain
		Rule  struct {
			Chain  string
			Handle int
			Expr   []map[string]json.RawMessage
		}
	}
}

type nftChain struct{ Family, Table, Name, Hook, Type, Policy string }

// readNftables reads only the tables that filter input, because kube-proxy's can be very large.
func readNftables(ctx context.Context) (all []filter) {
	var chains nftListing
	_ = json.Unmarshal(output(ctx, "nft", "-j", "list", "chains"), &chains) // many hosts have no nft
	for _, x := range chains.Nftables {
		c := x.Chain
		ofIptables := c.Name == "INPUT"
		if c.Hook == "input" && c.Type == "filter" && strings.HasPrefix(c.Family, "i") && !ofIptables {
			all = append(all, parseNftables(c, output(ctx, "nft", "-j", "list", "table", c.Family, c.Table), output(ctx, "nft", "-a", "list", "table", c.Family, c.Table)))
		}
	}
	return all
}

// parseNftables takes a table's rules from its JSON, and their wording from its text.
func parseNftables(input nftChain, table, text []byte) filter {
	families := map[string][]string{"ip": {"ipv4"}, "ip6": {"ipv6"}, "inet": {"ipv4", "ipv6"}}
	f := filter{applies: anyOf(family, families[input.Family], false), input: input.Name, chains: map[string][]rule{}, policy: rule{verdict: accept}}
	var listing nftListing
	if json.Unmarshal(table, &listing) != nil {
		return f
	}
	describe := func(chain, what string) string {
		return fmt.Sprintf("%s %s %s: %s", input.Family, input.Table, chain, what)
	}
	if input.Policy == "drop" {
		f.policy = rule{text: describe(input.Name, "policy drop"), verdict: reject}
	}
	wording := map[string]string{}
	for _, m := range ruleLine.FindAllStringSubmatch(string(text), -1) {
		wording[m[2]] = m[1]
	}
	for _, x := range listing.Nftables {
		r := parseNftRule(x.Rule.Expr)
		r.text = describe(x.Rule.Chain, wording[fmt.Sprint(x.Rule.Handle)])
		f.chains[x.Rule.Chain] = append(f.chains[x.Rule.Chain], r)
	}
	f.open = func(c Connection) string {
		if input.Table == "firewalld" {
			return f.openInFirewalld(c)
		}
		from := ""
		if len(c.Clients) > 0 {
			from = fmt.Sprintf("%s saddr { %s } ", map[bool]string{true: "ip", false: "ip6"}[c.To.Addr().Is4()], strings.Join(c.clients(), ", "))
		}
		return "nft " + cmdline.QuoteShell(fmt.Sprintf("insert rule %s %s %s %stcp dport %s accept", input.Family, input.Table, input.Name, from, c.port()))
	}
	return f
}

var ruleLine = regexp.MustCompile(`(?m)^\t\t(.*) # handle (\d+)$`)

func parseNftRule(statements []map[string]json.RawMessage) (r rule) {
	verdicts := map[string]verdict{"accept": accept, "drop": reject, "reject": reject, "return": back, "jump": jump, "goto": goTo}
	for _, statement := range statements {
		for kind, body := range statement {
			switch v, isVerdict := verdicts[kind]; {
			case isVerdict:
				var to struct{ Target string }
				_ = json.Unmarshal(body, &to) // only jump and goto have one
				r.verdict, r.target = v, to.Target
			case kind == "match":
				r.addNftMatch(body)
			case kind != "counter" && kind != "log":
				r.unsure = true
			}
		}
	}
	return r
}

func (r *rule) addNftMatch(body json.RawMessage) {
	var m struct {
		Op   string
		Left struct {
			Payload  struct{ Protocol, Field string }
			Meta, Ct struct{ Key string }
		}
		Right any
	}
	_ = json.Unmarshal(body, &m) // any other form has no known field
	fields := map[string]field{"tcp dport": port, "th dport": port, "ip saddr": source, "ip6 saddr": source, "ip daddr": destination, "ip6 daddr": destination,
		"ip protocol": protocol, "ip6 nexthdr": protocol, "l4proto": protocol, "nfproto": family, "iif": inInterface, "iifname": inInterface, "state": state}
	f, known := fields[strings.TrimSpace(m.Left.Payload.Protocol+" "+m.Left.Payload.Field+m.Left.Meta.Key+m.Left.Ct.Key)]
	values := nftValues(m.Right)
	isNamedSet := len(values) == 1 && strings.HasPrefix(values[0], "@")
	if !known || isNamedSet || m.Op != "==" && m.Op != "!=" && m.Op != "in" {
		r.unsure = true
		return
	}
	r.require(f, values, m.Op == "!=")
}

// nftValues flattens the right side of a match into the forms that Connection.has accepts.
func nftValues(v any) (all []string) {
	switch v := v.(type) {
	case []any:
		for _, x := range v {
			all = append(all, nftValues(x)...)
		}
		return all
	case map[string]any:
		if prefix, ok := v["prefix"].(map[string]any); ok {
			return []string{fmt.Sprint(prefix["addr"], "/", prefix["len"])}
		}
		if v["range"] != nil {
			return []string{strings.Join(nftValues(v["range"]), ":")}
		}
		return nftValues(v["set"])
	}
	return []string{fmt.Sprint(v)}
}
