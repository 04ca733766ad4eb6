package machine

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/lab/proc"
)

// The lab's network is a local bridge with one port for each machine. It has no route to the outside.
const (
	network = "10.77.0."
	bridge  = "salvor0"
	Gateway = network + "1"  // the computer that runs the lab, where the operator works
	Virtual = network + "10" // the load balancer
)

// Balancer returns the load balancer as a Machine. It is only a network namespace, without a disk or
// an init process.
func Balancer() Machine { return Machine{Name: "lb", Addr: Virtual} }

// macOf returns the hardware address of a machine or the bridge. Like that of a real network card, it
// survives a power cut. With a new address at each boot, stale ARP entries would hide the machine for half a minute.
func macOf(name string) string {
	const locallyAdministered = 0x02
	sum := sha256.Sum256([]byte(name))
	return append(net.HardwareAddr{locallyAdministered}, sum[:5]...).String()
}

// Connect creates the bridge, and a network namespace attached to it for each machine.
func Connect(ctx context.Context, all []Machine) error {
	if _, err := os.Stat("/sys/class/net/" + bridge); err != nil {
		for _, args := range [][]string{
			{"link", "add", bridge, "address", macOf(bridge), "type", "bridge"},
			{"addr", "add", Gateway + "/24", "dev", bridge},
			{"link", "set", bridge, "up"},
		} {
			if err := proc.Run(ctx, append([]string{"ip"}, args...)...); err != nil {
				return err
			}
		}
	}
	for _, m := range all {
		if err := connect(ctx, m); err != nil {
			return fmt.Errorf("connect %s: %w", m.Name, err)
		}
	}
	return nil
}

func connect(ctx context.Context, m Machine) error {
	if _, err := os.Stat(filepath.Join("/run/netns", m.namespace())); err == nil {
		return nil
	}
	ns := m.namespace()
	for _, args := range [][]string{
		{"netns", "add", ns},
		{"link", "add", m.Port(), "type", "veth", "peer", "name", "eth0", "address", macOf(m.Name), "netns", ns},
		{"link", "set", m.Port(), "master", bridge, "up"},
		{"-n", ns, "link", "set", "lo", "up"},
		{"-n", ns, "addr", "add", m.Addr + "/24", "dev", "eth0"},
		{"-n", ns, "link", "set", "eth0", "up"},
		{"-n", ns, "route", "add", "default", "via", Gateway},
	} {
		if err := proc.Run(ctx, append([]string{"ip"}, args...)...); err != nil {
			return err
		}
	}
	return nil
}

// reconnect recreates the network namespace of a machine that is off, because a real machine loses
// its addresses and rules with its power. Rules added by Block are on the bridge, so they remain.
func reconnect(ctx context.Context, m Machine) error {
	_ = proc.Run(ctx, "ip", "link", "delete", m.Port())
	if _, err := os.Stat(filepath.Join("/run/netns", m.namespace())); err == nil {
		if err := proc.Run(ctx, "ip", "netns", "delete", m.namespace()); err != nil {
			return err
		}
	}
	return connect(ctx, m)
}

// Inside returns a command line that runs args in the machine's network namespace. Unlike
// "ip netns exec", it does not create a mount namespace, whose copies of the machines' mounts would
// keep their disks busy.
func Inside(m Machine, args ...string) []string {
	return append([]string{"nsenter", "--net=/run/netns/" + m.namespace()}, args...)
}

// Link sets a machine's bridge port up or down.
func Link(ctx context.Context, m Machine, up bool) error {
	state := "down"
	if up {
		state = "up"
	}
	return proc.Run(ctx, "ip", "link", "set", m.Port(), state)
}

// Block drops the packets from one machine to another, in that direction only.
func Block(ctx context.Context, from, to Machine) error {
	rule := []string{"-i", from.Port(), "-o", to.Port(), "-j", "DROP"}
	_ = proc.Run(ctx, append([]string{"ebtables", "-D", "FORWARD"}, rule...)...) // avoid a duplicate rule
	return proc.Run(ctx, append([]string{"ebtables", "-A", "FORWARD"}, rule...)...)
}

// Unblock undoes Block. It does nothing if the packets are not blocked.
func Unblock(ctx context.Context, from, to Machine) {
	_ = proc.Run(ctx, "ebtables", "-D", "FORWARD", "-i", from.Port(), "-o", to.Port(), "-j", "DROP")
}

// disconnect removes everything that Connect and Block have created for any lab.
func disconnect(ctx context.Context) error {
	if out, err := (proc.Cmd{Args: []string{"ebtables", "-L", "FORWARD"}}).Output(ctx); err == nil {
		for _, line := range strings.Split(string(out), "\n") {
			if fields := strings.Fields(line); strings.HasPrefix(line, "-i sv-") {
				_ = proc.Run(ctx, append([]string{"ebtables", "-D", "FORWARD"}, fields...)...)
			}
		}
	}
	spaces, err := namespaces(ctx)
	if err != nil {
		return err
	}
	for _, name := range spaces {
		if err := proc.Run(ctx, "ip", "netns", "delete", name); err != nil {
			return err
		}
	}
	ports, err := filepath.Glob("/sys/class/net/sv-*")
	if err != nil {
		return err
	}
	for _, port := range ports { // ignore errors: a deleted namespace removes its port asynchronously
		_ = proc.Run(ctx, "ip", "link", "delete", filepath.Base(port))
	}
	if _, err := os.Stat("/sys/class/net/" + bridge); err == nil {
		return proc.Run(ctx, "ip", "link", "delete", bridge)
	}
	return nil
}

// namespaces returns the lab's network namespaces.
func namespaces(ctx context.Context) ([]string, error) {
	out, err := proc.Cmd{Args: []string{"ip", "-j", "netns", "list"}}.Output(ctx)
	if err != nil {
		return nil, err
	}
	if len(strings.TrimSpace(string(out))) == 0 {
		return nil, nil
	}
	var all []struct{ Name string }
	if err := json.Unmarshal(out, &all); err != nil {
		return nil, fmt.Errorf("read list of network namespaces: %w", err)
	}
	var ours []string
	for _, ns := range all {
		if strings.HasPrefix(ns.Name, prefix) {
			ours = append(ours, ns.Name)
		}
	}
	return ours, nil
}
