package operate

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

// closeOnExec marks every file of this process that a child would inherit: what
// salvor itself was started with must not stay open in an etcd for years.
func closeOnExec() {
	fds, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return
	}
	for _, fd := range fds {
		if n, err := strconv.Atoi(fd.Name()); err == nil && n > 2 {
			syscall.CloseOnExec(n)
		}
	}
}

// detached makes a child the leader of a session of its own, which no
// terminal's hang-up or interrupt reaches.
func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// become has a detached command run as another user.
func become(cmd *exec.Cmd, uid, gid int) {
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}
