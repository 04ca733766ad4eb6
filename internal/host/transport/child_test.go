package transport_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/host/transport/transporttest"
	"github.com/salvor-project/salvor/test/wait"
)

// coordinate acts as a coordinator in its own process. It locks the state directory dir through a child,
// starts a call, and waits to be killed.
func coordinate(dir string) {
	ctx := context.Background()
	c, err := transport.Dial(ctx, transport.Child{}, transport.DialOptions{Version: transporttest.Version, StateDir: dir})
	if err == nil {
		err = c.Lock(ctx, transport.NewOwner("killed"))
	}
	if err == nil {
		block := map[string]any{"Stopped": dir + "/stopped", "Linger": 100 * time.Millisecond}
		err = c.Call(ctx, "block", block, nil, func(transport.Progress) { fmt.Println(c.Hello().PID) })
	}
	fmt.Println(err)
	os.Exit(1)
}

func TestCoordinatorKilled(t *testing.T) {
	dir := t.TempDir()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	coordinator := exec.Command(self, "coordinator", dir)
	out, err := coordinator.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := coordinator.Start(); err != nil {
		t.Fatal(err)
	}
	said, err := bufio.NewReader(out).ReadString('\n')
	killErr := coordinator.Process.Kill()
	_ = coordinator.Wait() // "signal: killed"
	child, numErr := strconv.Atoi(strings.TrimSpace(said))
	if err = errors.Join(err, killErr, numErr); err != nil {
		t.Fatal(err)
	}
	ctx := wait.Context(t)
	c, err := transport.Dial(ctx, transport.Local{Run: transporttest.Command().Run}, transport.DialOptions{Version: transporttest.Version, StateDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for {
		err := c.Lock(ctx, transport.NewOwner("next"))
		if err == nil {
			break
		}
		if !errors.Is(err, transport.ErrLocked) {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Millisecond)
	}
	if _, err := os.Stat(dir + "/stopped"); err != nil {
		t.Errorf("the child released the lock before its work had stopped: %v", err)
	}
	for syscall.Kill(child, 0) == nil && !zombie(child) {
		if ctx.Err() != nil {
			t.Fatalf("child %d outlives its coordinator", child)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// dialAfterUpgrade replaces this process's binary with another program, and then starts a child.
func dialAfterUpgrade(dir string) {
	err := errors.Join(os.Remove(os.Args[0]), os.WriteFile(os.Args[0], []byte("#!/bin/sh\nexit 1\n"), 0o700))
	if err == nil {
		_, err = transport.Dial(context.Background(), transport.Child{}, transport.DialOptions{Version: transporttest.Version, StateDir: dir})
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	os.Exit(0)
}

func TestChildStartsAfterTheBinaryWasReplaced(t *testing.T) {
	binary := t.TempDir() + "/salvor"
	self, err := os.ReadFile("/proc/self/exe")
	if err = errors.Join(err, os.WriteFile(binary, self, 0o700)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(binary, "upgraded", t.TempDir()).CombinedOutput(); err != nil {
		t.Errorf("got %v, want the child to run the old binary: %s", err, out)
	}
}

// zombie reports whether a process has exited, even if it has not been reaped.
func zombie(pid int) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err != nil || strings.Contains(string(b), ") Z ")
}

func TestChildHasItsOwnProcessGroup(t *testing.T) {
	c, err := transport.Dial(t.Context(), transport.Child{}, transport.DialOptions{Version: transporttest.Version, StateDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	group, err := syscall.Getpgid(c.Hello().PID)
	if err != nil || group != c.Hello().PID {
		t.Errorf("process group %d, %v", group, err)
	}
}

func TestFrozenChildIsKilled(t *testing.T) {
	c, err := transport.Dial(t.Context(), transport.Child{Grace: 100 * time.Millisecond}, transport.DialOptions{
		Version: transporttest.Version, StateDir: t.TempDir(), CancelGrace: 50 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	pid := c.Hello().PID
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	// More than a pipe holds: the write itself blocks.
	if err := c.Call(ctx, "echo", []string{strings.Repeat("x", 1<<20)}, nil, nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a call to a frozen child: %v", err)
	}
	if err := c.Close(); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("close: %v", err)
	}
	if !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		t.Error("the frozen child is still there")
	}
}
