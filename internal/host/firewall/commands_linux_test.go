package firewall

import (
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/integration"
)

// prepareHost lays the unpacked firewalls over the file system, and connects a second network namespace with three addresses.
const prepareHost = `mount -t tmpfs none /run
mount -t tmpfs none /var/log
for d in etc usr; do
	mkdir -p /run/upper/$d /run/work/$d
	mount -t overlay none -o lowerdir=/$d,upperdir=/run/upper/$d,workdir=/run/work/$d /$d
done
rm -rf /etc/ufw /etc/firewalld
for p in "$SALVOR_TEST_FIREWALLD" "$SALVOR_TEST_UFW"; do cp -r "$p"/etc "$p"/usr /; cp -r "$p"/lib /usr; done
ip netns add clients
ip link add eth0 type veth peer name eth0 netns clients
ip link set lo up
ip link set eth0 up
ip address add 192.0.2.1/24 dev eth0
ip -n clients link set eth0 up
for i in 2 3 4; do ip -n clients address add 192.0.2.$i/24 dev eth0; done
`

const (
	startFirewalld = `mkdir /run/dbus
echo '<busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><policy context="default">
	<allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>' >/run/bus.conf
dbus-daemon --config-file=/run/bus.conf --fork
firewalld --nofork --nopid >/run/firewalld.log 2>&1 &
until firewall-cmd -q --state; do kill -0 $! || { cat /run/firewalld.log; exit 1; }; sleep 0.2; done
`
	withIptables = "sed -i s/^FirewallBackend=.*/FirewallBackend=iptables/ /etc/firewalld/firewalld.conf\n"
	inZone       = "firewall-cmd --permanent --zone=internal --add-interface=eth0; firewall-cmd --reload; "
	bySource     = "firewall-cmd --permanent --zone=dmz --add-source=192.0.2.3/32; "
	startUfw     = "cp /usr/share/ufw/ufw.conf /usr/share/ufw/iptables/*.rules /etc/ufw; ufw logging off; ufw --force enable; "
)

// firewallCase is a firewall that closes the ports. restart makes it read its stored rules, if it has any.
type firewallCase struct{ start, restart string }

func TestIntegrationCommandsOpenThePortsAndKeepOtherRules(t *testing.T) {
	firewalld := func(start string) firewallCase {
		return firewallCase{start + "firewall-cmd --add-port=8443/tcp", "firewall-cmd --reload"}
	}
	ufw := func(rules string) firewallCase { return firewallCase{startUfw + rules, "ufw reload"} }
	for name, c := range map[string]firewallCase{
		"firewalld":          firewalld(startFirewalld),
		"firewalld-zones":    firewalld(startFirewalld + bySource + inZone),
		"firewalld-iptables": firewalld(withIptables + startFirewalld + bySource + inZone),
		"firewalld-rejects": firewalld(startFirewalld + `firewall-cmd --permanent --zone=internal --add-rich-rule='rule port port=6443 protocol=tcp reject' \
			--add-rich-rule='rule priority=-5 port port=2380 protocol=tcp drop'; ` + inZone),
		"ufw":          ufw(""),
		"ufw-denies":   ufw("ufw deny 6443/tcp; ufw reject proto tcp from 192.0.2.2 to any port 2380"),
		"ufw-shadowed": ufw("ufw deny from 192.0.2.0/24; ufw allow 6443/tcp"),
		"nft":          {start: "nft 'add table inet fw; add chain inet fw in { type filter hook input priority 0; policy drop; }'"},
		"iptables":     {start: "iptables -A INPUT -j REJECT"},
	} {
		t.Run(name, func(t *testing.T) {
			if os.Getpid() == 1 && os.Getenv("SALVOR_TEST_UFW") != "" {
				c.run(t)
			} else {
				rerunInNamespaces(t)
			}
		})
	}
}

// rerunInNamespaces runs the test as the first process of new namespaces, which end with it.
func rerunInNamespaces(t *testing.T) {
	if integration.Require(t); os.Geteuid() != 0 {
		t.Skip("only root may make a network namespace")
	}
	unshare := []string{"--net", "--mount", "--pid", "--mount-proc", "--kill-child"}
	if err := exec.Command("unshare", append(unshare, "true")...).Run(); err != nil {
		t.Skipf("a network namespace cannot be made here: %v", err)
	}
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "unshare", append(unshare, os.Args[0], "-test.v", "-test.timeout=5m", "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$")...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin", "SALVOR_TEST_FIREWALLD=" + integration.Unpacked(t, "firewalld"), "SALVOR_TEST_UFW=" + integration.Unpacked(t, "ufw")}
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Errorf("%v:\n%s", err, out)
	}
}

func (c firewallCase) run(t *testing.T) {
	shell := func(script string) string {
		t.Helper()
		out, err := exec.Command("sh", "-ec", script).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
		return string(out)
	}
	shell(prepareHost + c.start)
	shell("iptables -t nat -N CNI-HOSTPORT-DNAT; iptables -t nat -A CNI-HOSTPORT-DNAT -p tcp --dport 80 -j DNAT --to-destination 192.0.2.9")
	const others = "iptables -t nat -S CNI-HOSTPORT-DNAT; if [ -d /run/dbus ]; then firewall-cmd --query-port=8443/tcp; fi"
	before := shell(others)

	first, second, stranger := netip.MustParseAddr("192.0.2.2"), netip.MustParseAddr("192.0.2.3"), netip.MustParseAddr("192.0.2.4")
	api := Connection{From: first, To: netip.MustParseAddrPort("192.0.2.1:6443"), Interface: "eth0"}
	peer := Connection{From: second, To: netip.MustParseAddrPort("192.0.2.1:2380"), Interface: "eth0", Clients: []netip.Addr{first, second}}
	all := []Connection{api, peer}
	blocks := Check(t.Context(), all)
	for i, conn := range all {
		l, err := net.Listen("tcp", conn.To.String())
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if blocks[i].Rule == "" || connects(conn.From, conn.To, "1") {
			t.Fatalf("%s: got the rule %q, want a closed port", conn.To, blocks[i].Rule)
		}
	}
	wantOpen := func(after string) {
		t.Helper()
		if !connects(first, api.To, "60") || !connects(first, peer.To, "60") || !connects(second, peer.To, "60") {
			t.Fatalf("a port is closed after %s", after)
		}
		if connects(stranger, peer.To, "1") {
			t.Errorf("the peer port is open to everyone after %s", after)
		}
		if left := Check(t.Context(), all); left[0].Rule+left[1].Rule != "" {
			t.Errorf("got %v after %s, want no rule", left, after)
		}
	}
	shell(blocks[0].Open)
	wantOpen(blocks[0].Open)
	if after := shell(others); after != before {
		t.Errorf("got the other rules %q, want %q", after, before)
	}
	if c.restart != "" {
		shell(c.restart)
		wantOpen(c.restart)
	}
}

// connects opens a connection from an address of the second namespace.
func connects(from netip.Addr, to netip.AddrPort, seconds string) bool {
	const script = `ip route replace "$1" dev eth0 src "$0" && timeout "$3" bash -c ": </dev/tcp/$1/$2"`
	host, port, _ := net.SplitHostPort(to.String())
	return exec.Command("ip", "netns", "exec", "clients", "sh", "-c", script, from.String(), host, port, seconds).Run() == nil
}
