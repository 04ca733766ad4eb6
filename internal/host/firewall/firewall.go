// Package firewall finds the rule of a host's packet filter that rejects or drops a new connection. It
// reads iptables and nftables, and changes neither.
package firewall

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// Connection is the first packet of a TCP connection to this host.
type Connection struct {
	From netip.Addr
	To   netip.AddrPort
	// Interface is the one on which it arrives.
	Interface string
	// Clients lists all the addresses that need the port. It is empty if anyone may.
	Clients []netip.Addr
}

// Block says why a connection is not accepted.
type Block struct {
	// Rule is the rule or policy that decides, as its tool prints it.
	Rule string
	// Open is a shell command that opens all the ports that the same firewall blocks.
	Open string
}

// Check returns a Block for each connection. It is zero if no rule is known to block that one. Check cannot
// evaluate every condition, so confirm a Block with a real connection.
func Check(ctx context.Context, all []Connection) []Block {
	return check(slices.Concat(readIptables(ctx, "iptables"), readIptables(ctx, "ip6tables"), readNftables(ctx)), all)
}

func check(filters []filter, all []Connection) []Block {
	blocks := make([]Block, len(all))
	for _, f := range filters {
		var blocked []int
		var commands []string
		for i, c := range all {
			if r, found := f.decide(c); found && r.verdict == reject && blocks[i].Rule == "" {
				blocks[i].Rule, blocked, commands = r.text, append(blocked, i), append(commands, f.open(c))
			}
		}
		for _, i := range blocked {
			blocks[i].Open = strings.Join(slices.Compact(slices.Clone(commands)), " && ")
		}
	}
	return blocks
}

// verdict is what a rule does with a packet that it matches.
type verdict int

const (
	// next is for a rule that only counts, logs or marks.
	next verdict = iota
	accept
	// reject includes dropping the packet.
	reject
	jump
	// goTo is a jump from which the packet does not return.
	goTo
	back
)

type condition func(Connection) bool

type rule struct {
	text       string
	conditions []condition
	// unsure is true if it has further conditions that cannot be evaluated, and namesPort if one tests the port.
	unsure, namesPort bool
	verdict           verdict
	// target is the chain to jump or go to.
	target string
	// chain is the one that contains the rule. It is set in a rule that has decided.
	chain string
}

// matches reports whether a rule applies. One that accepts this very port from clients that are
// unknown, as in an IP set, gets the benefit of the doubt.
func (r rule) matches(c Connection) bool {
	holds := !slices.ContainsFunc(r.conditions, func(holds condition) bool { return !holds(c) })
	return holds && (!r.unsure || r.namesPort && r.verdict == accept)
}

func (r *rule) require(f field, values []string, negated bool) {
	r.conditions, r.namesPort = append(r.conditions, anyOf(f, values, negated)), r.namesPort || f == port
}

// filter is one chain on the input hook, and the chains that it can jump to.
type filter struct {
	// applies says which address family it sees.
	applies condition
	input   string
	chains  map[string][]rule
	policy  rule
	// open returns the command that lets a connection's clients in.
	open func(Connection) string
}

// maxJumps is the kernel's limit for nftables.
const maxJumps = 16

// decide returns the rule or policy that accepts or rejects a connection.
func (f filter) decide(c Connection) (rule, bool) {
	if !f.applies(c) {
		return rule{}, false
	}
	if r, found := f.walk(f.input, c, maxJumps); found {
		return r, true
	}
	return f.policy, true
}

func (f filter) walk(chain string, c Connection, jumpsLeft int) (rule, bool) {
	for _, r := range f.chains[chain] {
		if jumpsLeft == 0 || !r.matches(c) {
			continue
		}
		switch r.verdict {
		case accept, reject:
			r.chain = chain
			return r, true
		case back:
			return rule{}, false
		case jump, goTo:
			if decided, found := f.walk(r.target, c, jumpsLeft-1); found || r.verdict == goTo {
				return decided, found
			}
		}
	}
	return rule{}, false
}

// field is a property of a connection that rules can test.
type field int

const (
	protocol field = iota
	family
	source
	destination
	port
	inInterface
	state
)

// has reports whether a field has a value, or is in a range or network, as both tools print them.
func (c Connection) has(f field, value string) bool {
	switch f {
	case protocol:
		return slices.Contains([]string{"tcp", "6", "all"}, value)
	case family:
		return c.To.Addr().Is4() == (value == "ipv4")
	case source:
		return inNetwork(c.From, value)
	case destination:
		return inNetwork(c.To.Addr(), value)
	case port:
		first, last, isRange := strings.Cut(value, ":")
		low, _ := strconv.Atoi(first) // both tools print numbers
		high, _ := strconv.Atoi(last)
		return int(c.To.Port()) == low || isRange && int(c.To.Port()) > low && int(c.To.Port()) <= high
	case inInterface:
		prefix := strings.TrimRight(value, "+*")
		return c.Interface == value || prefix != value && strings.HasPrefix(c.Interface, prefix)
	}
	return strings.EqualFold(value, "new")
}

func inNetwork(a netip.Addr, network string) bool {
	prefix, err := netip.ParsePrefix(network)
	return a.String() == network || err == nil && prefix.Contains(a)
}

// anyOf returns the condition that a field has one of the values, or with negated none of them.
func anyOf(f field, values []string, negated bool) condition {
	return func(c Connection) bool {
		return slices.ContainsFunc(values, func(v string) bool { return c.has(f, v) }) != negated
	}
}

func (c Connection) port() string { return strconv.Itoa(int(c.To.Port())) }

func (c Connection) clients() (all []string) {
	for _, a := range c.Clients {
		all = append(all, a.String())
	}
	return all
}

// output runs a tool, which may be outside the PATH of a user with sudo. It returns nothing if that fails.
func output(ctx context.Context, tool string, args ...string) []byte {
	for _, dir := range []string{"/usr/sbin/", "/sbin/"} {
		if _, err := os.Stat(dir + tool); err == nil {
			tool = dir + tool
			break
		}
	}
	out, err := exec.CommandContext(ctx, tool, args...).Output()
	if err != nil {
		return nil
	}
	return out
}
