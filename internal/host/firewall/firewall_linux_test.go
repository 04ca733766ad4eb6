package firewall

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/test/integration"
)

// Check agrees with the kernel, and its command opens the port. Each case has its own network namespace.
func TestIntegrationCheckAgreesWithTheKernel(t *testing.T) {
	if integration.RequireName(t); os.Geteuid() != 0 {
		t.Skip("only root may make a network namespace")
	}
	if err := exec.Command("unshare", "--net", "true").Run(); err != nil {
		t.Skipf("a network namespace cannot be made here: %v", err)
	}
	if output(t.Context(), "nft", "--version") == nil || output(t.Context(), "iptables", "--version") == nil {
		t.Skip("nft and iptables are not both installed")
	}
	const chain = "nft add table inet fw; nft add chain inet fw zone; nft 'add chain inet fw in { type filter hook input priority 0; policy %s; }'; "
	const established = "iptables -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT; "
	const replies = "nft add rule inet fw in ct state established accept; "
	for script, rule := range map[string]string{
		"true": "",
		fmt.Sprintf(chain, "drop") + replies + "nft 'add set inet fw peers { type ipv4_addr; elements = { 127.0.0.1 }; }'; nft add rule inet fw in ip saddr @peers tcp dport 2380 accept": "",
		established + "iptables -A INPUT -p tcp --dport 22 -j ACCEPT; iptables -A INPUT -m comment --comment 'a -j ACCEPT' -j REJECT":                                                     "-j REJECT",
		established + "iptables -A INPUT -i lo -j ACCEPT; iptables -P INPUT DROP":                                                                                                         "",
		established + "iptables -A INPUT ! -i lo -j ACCEPT; iptables -P INPUT DROP":                                                                                                       "-P INPUT DROP",
		"iptables -N a; iptables -A a -s 127.0.0.0/8 -p tcp --dport 2379:2381 -j DROP; iptables -A INPUT -j a":                                                                            "-A a -s 127.0.0.0/8",
		"iptables -N a; iptables -A a -j RETURN; iptables -A a -j DROP; iptables -A INPUT -j a":                                                                                           "",
		fmt.Sprintf(chain, "accept") + "nft add rule inet fw in tcp dport 2379-2381 counter reject":                                                                                       "inet fw in: tcp dport 2379-2381",
		fmt.Sprintf(chain, "drop") + replies + "nft add rule inet fw in udp dport 2380 accept":                                                                                            "inet fw in: policy drop",
		fmt.Sprintf(chain, "drop") + replies + "nft add rule inet fw in jump zone; nft 'add rule inet fw zone ip saddr 127.0.0.0/8 tcp dport { 22, 2380 } accept'":                        "",
	} {
		t.Run("", func(t *testing.T) {
			runtime.LockOSThread() // the thread ends with the test, and its namespace with it
			if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
				t.Fatal(err)
			}
			shell := func(script string) {
				if out, err := exec.Command("sh", "-ec", "PATH=$PATH:/usr/sbin; "+script).CombinedOutput(); err != nil {
					t.Fatalf("%s: %v: %s", script, err, out)
				}
			}
			shell("ip link set lo up; " + script)
			to := netip.MustParseAddrPort("127.0.0.1:2380")
			l, err := net.Listen("tcp", to.String())
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			connects := func(within time.Duration) bool {
				c, err := net.DialTimeout("tcp", to.String(), within)
				return err == nil && c.Close() == nil
			}
			got := Check(t.Context(), []Connection{{From: to.Addr(), To: to, Interface: "lo", Clients: []netip.Addr{to.Addr()}}})[0]
			if !strings.Contains(got.Rule, rule) || (got.Rule == "") != (rule == "") {
				t.Fatalf("%s: got %q, want %q", script, got.Rule, rule)
			}
			if rule != "" {
				if connects(200 * time.Millisecond) {
					t.Fatalf("%s: the kernel accepts the connection", script)
				}
				shell(got.Open)
			}
			if !connects(time.Minute) {
				t.Errorf("%s: the kernel does not accept the connection after %q", script, got.Open)
			}
		})
	}
}
