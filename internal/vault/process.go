package vault

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/salvor-project/salvor/internal/vault/target"
)

// processID returns an identifier that is never reused for another process. It consists of the boot
// ID, the PID namespace (a pod has its own), the PID and the process's start time. It is empty if
// /proc does not provide all of these.
func processID(pid int) string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if err != nil {
		return ""
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return ""
	}
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	const start = 22 - 3 // starttime is field 22 in proc(5), and fields[0] is field 3
	if len(fields) <= start || fields[0] == "Z" {
		return ""
	}
	return fmt.Sprintf("%s %s %d %s", strings.TrimSpace(string(boot)), namespace, pid, fields[start])
}

// processEnded reports whether the process with the given processID is known to be gone. That can only
// be known for a process of the same boot and PID namespace.
func processEnded(name string) bool {
	var boot, space, start string
	var pid int
	if n, err := fmt.Sscan(name, &boot, &space, &pid, &start); err != nil || n != 4 {
		return false
	}
	self := strings.Fields(processID(os.Getpid()))
	return len(self) == 4 && self[0] == boot && self[1] == space && processID(pid) != name
}

// uploadersGone reports whether every process that locked a backup is known to have ended, for
// example because it was killed. Nothing will resume the upload, so its space can be freed without
// waiting for gracePeriod.
func uploadersGone(ctx context.Context, t target.Target, id string, l *listing) bool {
	locks := 0
	for name := range l.objects {
		if _, isLock := lockExpiry(name); !isLock {
			continue
		}
		locks++
		var m marker
		b, err := target.ReadAll(ctx, t, key(id, name), maxDocument)
		if err != nil || json.Unmarshal(b, &m) != nil || !processEnded(m.Process) {
			return false
		}
	}
	return locks > 0
}
