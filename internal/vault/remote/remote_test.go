package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/vault/targettest"
)

// testHosts runs the server in this process. The host "hung" never responds.
func testHosts(ctx context.Context, sessions chan<- func()) context.Context {
	return WithTransports(ctx, func(h cluster.Host) (transport.Transport, error) {
		return transport.Local{Run: func(ctx context.Context, args []string, in io.Reader, out, errs io.Writer) error {
			ctx, kill := context.WithCancel(ctx)
			defer kill()
			if h.Name == "hung" {
				<-ctx.Done()
				return nil
			}
			if sessions != nil {
				sessions <- kill
			}
			return transport.Command{Vault: Serve}.Run(ctx, args, in, out, errs)
		}}, nil
	})
}

// connected returns a target that needs no special context any more.
func connected(t *testing.T, root string) *Target {
	t.Helper()
	one := New("disk", root, []cluster.Host{{Name: "a"}}, target.Properties{})
	t.Cleanup(func() { _ = one.Close() })
	if _, err := one.connect(testHosts(t.Context(), nil)); err != nil {
		t.Fatal(err)
	}
	return one
}

func TestTarget(t *testing.T) {
	targettest.Run(t, func(t *testing.T) (one, again target.Target) {
		root := t.TempDir()
		return connected(t, root), connected(t, root)
	})
}

func TestRefusedUploadKeepsTheConnection(t *testing.T) {
	one := connected(t, t.TempDir())
	for i := range 500 {
		if err := one.Put(t.Context(), "key", strings.NewReader("same"), target.PutOptions{}); errors.Is(err, target.ErrExists) != (i > 0) {
			t.Fatalf("upload %d: got %v, want ErrExists after the first", i, err)
		}
	}
}

func TestErrorsArrive(t *testing.T) {
	root := filepath.Join(t.TempDir(), "not-mounted")
	one := connected(t, root)
	if err := one.Put(t.Context(), "a/f", bytes.NewReader(make([]byte, 8<<20)), target.PutOptions{}); !errors.Is(err, target.ErrAbsent) {
		t.Errorf("got %v, want ErrAbsent", err)
	}
	if err := os.MkdirAll(filepath.Join(root, "a"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := target.ReadAll(t.Context(), one, "a", 10); !strings.Contains(fmt.Sprint(err), "is a directory") {
		t.Errorf("got %v, want the read error", err)
	}
}

func TestStaysInDirectory(t *testing.T) {
	ctx, root, outside := t.Context(), t.TempDir(), t.TempDir()
	if err := errors.Join(os.WriteFile(outside+"/f", []byte("x"), 0o600), os.Symlink(outside, root+"/link"), os.Symlink(outside+"/f", root+"/.g.partial")); err != nil {
		t.Fatal(err)
	}
	one := connected(t, root)
	_, getErr := one.Get(ctx, "link/f", 0, -1)
	_, listErr := one.List(ctx, "link/")
	_, parentErr := one.List(ctx, "../")
	for i, err := range []error{getErr, listErr, parentErr, one.Delete(ctx, "link/f"),
		one.Put(ctx, "link/new/f", strings.NewReader("y"), target.PutOptions{}), one.Put(ctx, "g", strings.NewReader("y"), target.PutOptions{})} {
		if err == nil {
			t.Errorf("request %d left the directory", i)
		}
	}
}

func TestSkipsHungHostAndReconnects(t *testing.T) {
	sessions := make(chan func(), 10)
	ctx, cancel := context.WithTimeout(testHosts(t.Context(), sessions), greetingTimeout/2)
	defer cancel()
	one := New("nfs", t.TempDir(), []cluster.Host{{Name: "hung"}, {Name: "a"}}, target.Properties{})
	defer one.Close()
	if err := errors.Join(one.Delete(ctx, "a"), one.Delete(ctx, "b")); err != nil || len(sessions) != 1 {
		t.Fatalf("got %v with %d sessions", err, len(sessions))
	}
	(<-sessions)()
	for range wait.Every(ctx, 10*time.Millisecond) {
		if one.Delete(ctx, "a") == nil && len(sessions) == 1 {
			return
		}
	}
	t.Error("the target did not reconnect")
}

func TestObservedOutage(t *testing.T) {
	ctx, hosts := testHosts(t.Context(), nil), []cluster.Host{{Name: "a"}}
	one := New("disk", t.TempDir(), hosts, target.Properties{})
	defer one.Close()
	for _, reached := range []bool{false, true} {
		seen := cluster.HostFacts{Name: "a"}
		seen.Reached.OK, seen.Reached.Why = reached, "no route"
		Observed(ctx, cluster.Facts{Config: cluster.Config{Hosts: hosts}, Hosts: []cluster.HostFacts{seen}})
		if _, err := one.List(ctx, ""); (err == nil) != reached {
			t.Errorf("reached %v: got %v", reached, err)
		}
	}
}
