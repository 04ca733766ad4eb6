package cluster

import (
	"encoding/json"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Move is an IP address or DNS name that has been replaced by another.
type Move struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// String returns OLD=NEW.
func (m Move) String() string { return m.From + "=" + m.To }

// Moves are address changes. No new address is also an old one, so applying them twice
// has the same result as applying them once.
type Moves []Move

// ParseMoves parses OLD=NEW pairs.
func ParseMoves(pairs []string) (Moves, error) {
	var out Moves
	seen := map[string]bool{}
	for _, pair := range pairs {
		from, to, _ := strings.Cut(pair, "=")
		m := Move{canonicalAddress(from), canonicalAddress(to)}
		kind := addressKind(m.From)
		if kind == "" || kind != addressKind(m.To) {
			return nil, i18n.Errorf("invalid address change %q: use OLD=NEW with two IPv4 addresses, two IPv6 addresses or two DNS names, such as 10.0.0.11=10.1.0.11", pair)
		}
		for _, address := range []string{m.From, m.To} {
			if seen[address] {
				return nil, i18n.Errorf("%s appears twice: to give a host the address of another, move it to a free address first", address)
			}
			seen[address] = true
		}
		out = append(out, m)
	}
	return out, nil
}

func canonicalAddress(address string) string {
	if ip, err := netip.ParseAddr(address); err == nil {
		return ip.String()
	}
	return strings.ToLower(address)
}

const kindName = "name"

// addressKind returns "ipv4", "ipv6" or "name", or "" for an address that cannot identify a host.
func addressKind(address string) string {
	ip, err := netip.ParseAddr(address)
	switch {
	case err != nil && address != "localhost" && regexp.MustCompile(`^([a-z0-9][a-z0-9-]*\.)*[a-z][a-z0-9-]*$`).MatchString(address):
		return kindName
	case err != nil, ip.IsUnspecified(), ip.IsLoopback(), ip.Zone() != "":
		return ""
	case ip.Is4():
		return "ipv4"
	}
	return "ipv6"
}

// String returns the pairs as the value of --readdress.
func (ms Moves) String() string {
	var pairs []string
	for _, m := range ms {
		pairs = append(pairs, m.String())
	}
	return strings.Join(pairs, ",")
}

// Host returns the new address for an old one. Any other address is returned unchanged.
func (ms Moves) Host(address string) string {
	for _, m := range ms {
		if m.From == address {
			return m.To
		}
	}
	return address
}

// Reverse returns the moves that undo these.
func (ms Moves) Reverse() (out Moves) {
	for _, m := range ms {
		out = append(out, Move{m.To, m.From})
	}
	return out
}

// Mentioned reports whether a text contains an old address.
func (ms Moves) Mentioned(text string) bool { return ms.Replace(text) != text }

// Replace returns a text with the new addresses. A DNS name is replaced only where it is
// the host of a URL or of an SSH address, or has a port: elsewhere it may name a member. An
// address in a file's path stays, because the file is not renamed.
func (ms Moves) Replace(text string) string {
	for _, m := range ms {
		var out strings.Builder
		kind, copied := addressKind(m.From), 0
		for _, at := range regexp.MustCompile(regexp.QuoteMeta(m.From)).FindAllStringIndex(text, -1) {
			if isWholeAddress(kind, text[max(0, at[0]-2):at[0]], text[at[1]:min(len(text), at[1]+2)]) && !endsInPath(text[:at[0]]) {
				out.WriteString(text[copied:at[0]] + m.To)
				copied = at[1]
			}
		}
		text = out.String() + text[copied:]
	}
	return text
}

// Extend returns urls, followed by the new form of each URL that contains an old address.
func (ms Moves) Extend(urls []string) []string {
	out := slices.Clone(urls)
	for _, url := range urls {
		if moved := ms.Replace(url); moved != url {
			out = append(out, moved)
		}
	}
	return out
}

// isWholeAddress reports whether a match is a complete address rather than part of a longer one,
// given the characters before and after it.
func isWholeAddress(kind, before, after string) bool {
	// before and after have up to two characters each.
	matches := func(pattern, s string) bool { return regexp.MustCompile(pattern).MatchString(s) }
	switch {
	case matches(`[\w.]$`, before), matches(`^\.?\w`, after):
		return false
	case kind == kindName:
		return !matches(`-$`, before) && !matches(`^-`, after) && (matches(`(//|@)$`, before) || matches(`^:\d`, after))
	case kind == "ipv6":
		return !matches(`:$`, before) && !matches(`^:`, after)
	}
	return true
}

// endsInPath reports whether the last word of a text is the beginning of a path, and not of a URL.
func endsInPath(text string) bool {
	word := text[strings.LastIndexAny(text, " \t\r\n\"'=,:[")+1:]
	return strings.Contains(word, "/") && !strings.HasPrefix(word, "//")
}

// Moved returns the configuration with the new addresses, and with the moves recorded.
func (c Config) Moved(ms Moves) (Config, error) {
	b, err := json.Marshal(c)
	var out Config
	if err == nil {
		err = json.Unmarshal([]byte(ms.Replace(string(b))), &out)
	}
	if err != nil {
		return c, i18n.Errorf("change the addresses in the configuration: %w", err)
	}
	out.Moves = ms
	return out, nil
}

// KnownPeerURLs returns the members' peer URLs, and those from before the moves, which are
// the ones in backups.
func (c Config) KnownPeerURLs() []string { return c.Moves.Reverse().Extend(c.PeerURLs()) }

// AddressFacts are the addresses and the node name in a host's files.
type AddressFacts struct {
	// NodeIPs are the values of the kubelet's --node-ip.
	NodeIPs []string `json:"nodeIPs,omitempty"`
	// Outdated are the files and certificates that lack the host's new address or name.
	Outdated []string `json:"outdated,omitempty"`
	// NodeName is the name that the kubelet must keep, because the hostname has changed.
	NodeName string `json:"nodeName,omitempty"`
	// Unsignable are outdated certificates whose CA key is not on this host.
	Unsignable []string `json:"unsignable,omitempty"`
	// Unmanaged are files of other programs that contain an old address.
	Unmanaged []string `json:"unmanaged,omitempty"`
	// NeedsRestart is true if the node adds a new address to its own certificates at its next start.
	NeedsRestart bool `json:"needsRestart,omitempty"`
}
