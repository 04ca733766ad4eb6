package local

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// ticks is the number of clock ticks per second that the kernel reports to user space (USER_HZ).
const ticks = 100

// neighbourTable reads the kernel's neighbor table over netlink. Unlike /proc/net/arp, it includes
// IPv6, and shows whether an entry is currently valid and since when (rtnetlink(7); struct ndmsg and
// nda_cacheinfo in linux/neighbour.h).
func neighbourTable() ([]cluster.Neighbour, error) {
	b, err := syscall.NetlinkRIB(syscall.RTM_GETNEIGH, syscall.AF_UNSPEC)
	if err != nil {
		return nil, os.NewSyscallError("read neighbour table", err)
	}
	messages, err := syscall.ParseNetlinkMessage(b)
	if err != nil {
		return nil, os.NewSyscallError("read neighbour table", err)
	}
	devices := map[int]string{}
	if all, err := net.Interfaces(); err == nil {
		for _, i := range all {
			devices[i.Index] = i.Name
		}
	}
	var out []cluster.Neighbour
	for _, m := range messages {
		if m.Header.Type != syscall.RTM_NEWNEIGH {
			continue
		}
		if n, index, ok := parseNeighbour(m.Data); ok {
			n.Device = cmp.Or(devices[index], fmt.Sprint(index))
			out = append(out, n)
		}
	}
	return out, nil
}

// parseNeighbour parses one entry: a struct ndmsg and its attributes. It returns false for entries
// that are incomplete, have failed, or have no hardware address.
func parseNeighbour(b []byte) (n cluster.Neighbour, index int, ok bool) {
	if len(b) < unix.SizeofNdMsg {
		return n, 0, false
	}
	index = int(int32(binary.NativeEndian.Uint32(b[4:])))
	state := binary.NativeEndian.Uint16(b[8:])
	const valid = unix.NUD_REACHABLE | unix.NUD_STALE | unix.NUD_DELAY | unix.NUD_PROBE | unix.NUD_PERMANENT
	if state&valid == 0 {
		return n, 0, false
	}
	n.Confirmed = state&unix.NUD_REACHABLE != 0
	for rest := b[unix.SizeofNdMsg:]; len(rest) >= unix.SizeofRtAttr; {
		size, kind := int(binary.NativeEndian.Uint16(rest)), binary.NativeEndian.Uint16(rest[2:])
		if size < unix.SizeofRtAttr || size > len(rest) {
			break
		}
		value := rest[unix.SizeofRtAttr:size]
		switch kind {
		case unix.NDA_DST:
			if a, valid := netip.AddrFromSlice(value); valid {
				n.Address = a.Unmap().String()
			}
		case unix.NDA_LLADDR:
			n.Hardware = net.HardwareAddr(value).String()
		case unix.NDA_CACHEINFO:
			if len(value) >= 4 {
				n.Seconds = float64(binary.NativeEndian.Uint32(value)) / ticks
			}
		}
		rest = rest[min(len(rest), (size+3)&^3):] // attributes are aligned to four bytes
	}
	return n, index, n.Address != "" && n.Hardware != "" && n.Hardware != "00:00:00:00:00:00"
}
