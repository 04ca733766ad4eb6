package operate

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

// closeOnExec sets close-on-exec on all file descriptors above stderr. Otherwise those that Salvor
// inherited would stay open in a long-running etcd.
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

// detached returns attributes that start a child in its own session, out of reach of the terminal's
// SIGHUP and SIGINT.
func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

func setCredential(cmd *exec.Cmd, uid, gid int) {
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}
